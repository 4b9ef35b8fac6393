import type { LineagePosition, ReadEntriesReply } from "@quorate/wire";
import {
  type ArchivePart,
  BackupDecoder,
  BackupError,
  type BackupHeader,
  headName,
  type SegmentHeader,
} from "@quorate/wire/backup";

import type { ArchiveTarget } from "../target.ts";
import type { ArchiverPorts } from "./archiver-ports.ts";
import { type LineageListing, readHeader, listLineage } from "./lineage-listing.ts";
import { isSameLineage } from "./log-reader.ts";

/**
 * Where to resume archiving. An archiver is a process that continuously copies the cluster's log
 * and full backups to an archive. On startup, it continues where the previous archiver stopped.
 */
export interface Resumption {
  /** The reply to the last log read that {@link findResumption} sent to the cluster. */
  readonly reply: ReadEntriesReply;
  /**
   * The backups and log segments archived since the cluster was last created, restored or
   * recovered. That part of a cluster's history is called a lineage.
   */
  readonly listing: LineageListing;
  /** The contents of the archive's `head` object, which records how far this lineage is archived. */
  readonly head: SegmentHeader | null;
  /**
   * The log position to continue from. Null if the archive has no usable position, for example
   * because the cluster has already compacted the next entries. `followsGap` is true when
   * continuing from a full backup: the log entries just before that backup are missing from the
   * archive.
   */
  readonly resumeFrom: { readonly position: LineagePosition; readonly followsGap: boolean } | null;
}

/**
 * Finds where to continue archiving. Tries the end of the last log segment first, and then the
 * latest full backup if that is newer. `lastSeenPosition` is the latest position in the cluster's
 * log that the previous archiver recorded.
 *
 * Archiving cannot continue if the cluster was restored or recovered, or its log has diverged from
 * the archive. The cluster's reply that revealed this is then returned as `otherLineageReply`.
 */
export async function findResumption(
  { source, target, log }: ArchiverPorts,
  context: {
    firstReply: ReadEntriesReply;
    folder: string;
    lastSeenPosition: LineagePosition | null;
  },
  signal: AbortSignal,
): Promise<Resumption | { readonly otherLineageReply: ReadEntriesReply }> {
  const { firstReply, folder, lastSeenPosition } = context;
  const listing = await listLineage(target, folder);
  const head = await readHeader(target, headName(folder));
  const { lastSegment } = listing;
  const latestFullBackup = listing.fullBackups.at(-1);
  const resumeCandidates = lastSegment === null ? [] : [lastSegment];
  if (latestFullBackup !== undefined && latestFullBackup.index > (lastSegment?.index ?? 0)) {
    resumeCandidates.push(latestFullBackup);
  }
  // The log from before a state machine's effects began may have calls, which no restore can replay.
  if (await lacksApplication(target, latestFullBackup, firstReply)) resumeCandidates.length = 0;
  let reply = await source.read(lastSeenPosition, signal);
  for (const candidate of resumeCandidates) {
    if (!isSameLineage(reply, firstReply)) break;
    const header = await (candidate === latestFullBackup ? readBackupHeader : readHeader)(
      target,
      candidate.name,
    );
    if (header === null) {
      log("warning", `${target.location}/${candidate.name} is damaged`);
      continue;
    }
    const position = resumePosition(header, lastSeenPosition);
    reply = await source.read(position, signal);
    if (isSameLineage(reply, firstReply) && !reply.isCompacted) {
      return {
        reply,
        listing,
        head,
        resumeFrom: { position, followsGap: candidate === latestFullBackup },
      };
    }
  }
  return isSameLineage(reply, firstReply)
    ? { reply, listing, head, resumeFrom: null }
    : { otherLineageReply: reply };
}

/**
 * The position from which to resume reading: the end of the archive, together with the newest known
 * epoch. An epoch identifies one period of leadership, and lets the cluster detect that its log has
 * diverged from the archive.
 * The epoch normally comes from `lastSeenPosition`, which the previous archiver saved in the
 * archive's lock file. That file can be outdated, because an upload that timed out may still arrive
 * and overwrite a newer version. If the epoch in `archivedHeader` is newer, it is used instead.
 */
function resumePosition(
  archivedHeader: SegmentHeader | BackupHeader,
  lastSeenPosition: LineagePosition | null,
): LineagePosition {
  const { epochNumber = 0, epochId = 0, revision = 0 } = lastSeenPosition ?? {};
  const { index, term } = archivedHeader;
  const { seenEpochNumber = 0, seenEpochId = 0 } =
    "seenEpochId" in archivedHeader ? archivedHeader : {};
  const position = { index, term, revision: Math.max(revision, archivedHeader.revision) };
  return seenEpochNumber > epochNumber
    ? { ...position, epochNumber: seenEpochNumber, epochId: seenEpochId }
    : { ...position, epochNumber, epochId };
}

/** Whether the cluster has got an application since the backup. */
async function lacksApplication(
  target: ArchiveTarget,
  backup: ArchivePart | undefined,
  { hasApplication }: ReadEntriesReply,
): Promise<boolean> {
  if (!hasApplication || backup === undefined) return false;
  return (await readBackupHeader(target, backup.name))?.hasApplication === false;
}

/** Stops reading once it has the header. Null if that is damaged or in a newer format. */
async function readBackupHeader(target: ArchiveTarget, name: string): Promise<BackupHeader | null> {
  const decoder = new BackupDecoder();
  try {
    for await (const chunk of target.stream(name)) {
      decoder.write(chunk);
      if (decoder.header !== null) break;
    }
  } catch (error) {
    if (!(error instanceof BackupError)) throw error;
  }
  return decoder.header;
}
