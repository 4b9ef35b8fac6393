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
 * Lists the full backups and the recent log segments. Segments are stored in folders called groups,
 * and only the groups that may contain segments after the newest backup are listed. `verify` is
 * called for those segments, and a segment that fails it counts as a gap.
 */
export async function listLineage(
  target: ArchiveTarget,
  folder: string,
  verify?: (segment: ArchivePart) => Promise<boolean>,
): Promise<LineageListing> {
  const fullBackups = await listFulls(target, folder);
  const newestBackupIndex = fullBackups.at(-1)?.index ?? Infinity;
  const groups = await listGroups(target, folder);
  // A group is named after the log index at which it starts. List one more group before the group
  // that covers the newest backup, because groups can overlap. That happens when an archiver is
  // replaced, but still creates a group within the index range that its successor is writing.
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
 * Reads the header of a segment, or of the head object that records where the archive ends. Null if
 * the object is missing or damaged.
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
 * The highest fork number among the archive's folders for `origin`. An origin is an id that the
 * cluster gets anew with each restore or recovery. If the cluster's log diverges from the archive
 * without a new origin, archiving continues in a new folder with the next fork number.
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
