import type { LogIndex, OriginId } from "@quorate/wire";
import {
  type ArchivePart,
  BackupDecoder,
  BackupError,
  decodeSegment,
  listFulls,
  listGroups,
  listSegments,
  parseLineageName,
  type SegmentHeader,
} from "@quorate/wire/backup";

import { type ArchiveTarget, getIfExists, TargetError } from "../target.ts";
import type { ArchiverPorts } from "./archiver-ports.ts";

/**
 * A summary of the archived backups and latest log segments of one lineage. A lineage is a
 * cluster's history from one restore or recovery to the next.
 */
export interface LineageListing {
  /** The full backups, oldest first. */
  readonly fullBackups: readonly ArchivePart[];
  readonly lastSegment: ArchivePart | null;
  /**
   * After this log index, the archived segments have no gaps. Only a full backup at or after this
   * index can therefore be rolled forward to the latest state.
   */
  readonly gaplessAfterIndex: LogIndex;
  /** The segments after the newest full backup. */
  readonly logSinceBackup: { segments: number; bytes: number };
}

/**
 * Lists the full backups and the recent log segments. Segments are stored in subfolders called
 * groups. Only the groups that may contain segments newer than the newest backup are listed.
 * `verify` is called for those segments. If it returns false, the segment counts as missing.
 */
export async function listLineage(
  target: ArchiveTarget,
  folder: string,
  verify?: (segment: ArchivePart) => Promise<boolean>,
): Promise<LineageListing> {
  const fullBackups = await listFulls(target, folder);
  const newestBackupIndex = fullBackups.at(-1)?.index ?? Infinity;
  const groups = await listGroups(target, folder);
  // A group is named after its first log index. Find the group that contains the newest backup's
  // index, and start one group earlier, because groups can overlap. An overlap arises when a new
  // archiver has taken over, but the old archiver still creates a group for entries that the new
  // one is also writing.
  const firstGroupPosition = Math.max(
    0,
    groups.findLastIndex((group) => group <= newestBackupIndex) - 1,
  );
  const logSinceBackup = { segments: 0, bytes: 0 };
  let lastSegment: ArchivePart | null = null;
  let gaplessAfterIndex = 0;
  for (const group of groups.slice(firstGroupPosition)) {
    for (const segment of await listSegments(target, folder, group)) {
      const lastIndex: LogIndex = lastSegment?.index ?? 0;
      if (segment.firstIndex > lastIndex + 1) gaplessAfterIndex = segment.firstIndex - 1;
      if (segment.index > lastIndex) lastSegment = segment;
      if (segment.index <= newestBackupIndex) continue;
      if (segment.index > gaplessAfterIndex && (await verify?.(segment)) === false) {
        gaplessAfterIndex = segment.index;
      }
      logSinceBackup.segments += 1;
      logSinceBackup.bytes += segment.sizeBytes;
    }
  }
  return { fullBackups, lastSegment, gaplessAfterIndex, logSinceBackup };
}

/** Reads a full backup or a segment, and checks its checksums. An unreadable one counts as damaged. */
export async function isIntact(
  { target, log }: ArchiverPorts,
  { name }: ArchivePart,
  signal: AbortSignal,
): Promise<boolean> {
  signal.throwIfAborted();
  try {
    if (name.endsWith(".seg")) decodeSegment(await target.get(name));
    else {
      const decoder = new BackupDecoder();
      for await (const chunk of target.stream(name)) {
        signal.throwIfAborted();
        decoder.write(chunk);
      }
      decoder.finish();
    }
    return true;
  } catch (error) {
    if (!(error instanceof BackupError || error instanceof TargetError)) throw error;
    log("warning", `${target.location}/${name} is damaged or unreadable: ${error.message}`);
    return false;
  }
}

/**
 * Reads the header of a segment or of the "head" file. The head file has the format of a segment,
 * and records where the archive ends. Null if the file is missing or damaged.
 */
export async function readHeader(
  target: ArchiveTarget,
  name: string,
): Promise<SegmentHeader | null> {
  const bytes = await getIfExists(target, name);
  try {
    return bytes === null ? null : decodeSegment(bytes).header;
  } catch (error) {
    if (error instanceof BackupError) return null;
    throw error;
  }
}

/**
 * The highest fork number among the archive's folders for `origin`.
 *
 * An origin is the id of a lineage, so it changes with each restore or recovery. If the cluster's
 * log diverges from the archive while the origin stays the same, archiving continues in a new
 * folder. Such a folder is called a fork, and forks are numbered in order.
 */
export async function lastForkNumber(
  target: ArchiveTarget,
  clusterId: string,
  origin: OriginId,
): Promise<number> {
  let highest = 0;
  for await (const { name } of target.list(clusterId)) {
    const lineage = parseLineageName(name);
    if (lineage.origin === origin) highest = Math.max(highest, lineage.fork);
  }
  return highest;
}
