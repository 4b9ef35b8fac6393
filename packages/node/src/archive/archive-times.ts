/*
 * Finds the log position that corresponds to a time, for a point-in-time restore from an archive.
 * An archive holds full backups and a continuously uploaded copy of the Raft log. The search uses
 * the timestamps that leaders put on log entries. The times in the archive's file names are less
 * reliable, because they come from the clock of the uploading node (the archiver).
 *
 * The layout of an archive:
 * - A lineage is one unbroken Raft log. Each restore or recovery of the cluster starts a new
 * lineage.
 * - A segment is a file of consecutive log entries.
 * - A group is a series of consecutive segments, identified by its first log index.
 * - `head` is a file in each lineage that records how far the upload has got.
 */
import type { HistoryCursor, LogEntry, LogIndex } from "@quorate/wire";
import type { Segment } from "@quorate/wire/backup";
import { listGroups, listSegments } from "@quorate/wire/backup";
import { decodeCommand } from "../kv/commands/command-codec.ts";
import { wallClockOf } from "../kv/commands/time-codec.ts";
import type { KvStateMachine } from "../kv/kv-state-machine.ts";
import type { ArchiveSource, Lineage } from "./archive-catalog.ts";
import { readIntactSegments } from "./archive-parts.ts";

const CONCURRENT_GROUP_READS = 8;
const CLOCK_SKEW_SAMPLE_SEGMENTS = 8;
/**
 * An archiver may take this long to read a new entry. Apparent clock skew up to this size is
 * ignored, because it may be just that delay.
 */
const ARCHIVER_READ_DELAY_MS = 1000;

export interface TimedEntry {
  readonly entry: LogEntry;
  /** The time of the entry. Null if the entry is not a command. */
  readonly timeMs: number | null;
  /**
   * True if the command has no timestamp of its own. `timeMs` is then the timestamp of the next
   * command in the segment that has one or, failing that, the time when the segment was archived.
   */
  readonly isApproximate: boolean;
}

/** Consecutive entries that are all after a given time (`isLater`), or all at or before it. */
export interface EntryRun {
  readonly firstIndex: LogIndex;
  lastIndex: LogIndex;
  readonly isLater: boolean;
}

export function timedEntries({ header, entries }: Segment): TimedEntry[] {
  let { timeMs } = header;
  const timed = entries.toReversed().map((entry) => {
    if (entry.kind !== "command") return { entry, timeMs: null, isApproximate: false };
    const timestampMs = readTimestamp(entry.data);
    timeMs = timestampMs ?? timeMs;
    return { entry, timeMs, isApproximate: timestampMs === null };
  });
  return timed.reverse();
}

/**
 * Splits the archived log into runs of entries that were written after `timeMs` and runs that were
 * not. Normally there are two runs. There may be more if a leader's clock was set back, so the
 * whole log is examined. Unreadable parts are left out.
 */
export async function splitLogAtTime(
  source: ArchiveSource,
  lineage: Lineage,
  timeMs: number,
): Promise<EntryRun[]> {
  const runs: EntryRun[] = [];
  const groups = await listGroups(source, lineage.folder);
  while (groups.length > 0) {
    const segmentsToRead = groups.splice(0, CONCURRENT_GROUP_READS).map(async (group) => {
      const segments = await listSegments(source, lineage.folder, group);
      const lastSegmentRead = await readIntactSegments(source, lineage, segments.slice(-1)).next();
      const { index = 0, groupStamps } = lastSegmentRead.value?.header ?? {};
      const { earliestMs = 0, latestMs = Infinity } = groupStamps ?? {};
      if (earliestMs <= timeMs && timeMs < latestMs) return segments;
      runs.push({ firstIndex: group, lastIndex: index, isLater: latestMs > timeMs });
      return segments.filter((segment) => segment.index > index);
    });
    for await (const segment of readIntactSegments(
      source,
      lineage,
      (await Promise.all(segmentsToRead)).flat(),
    )) {
      runs.push(...splitSegmentAtTime(lineage, segment, timeMs));
    }
  }
  const oldestIndex = lineage.fullBackups[0]?.index ?? 0;
  const runsSinceOldestBackup = runs.filter(({ lastIndex }) => lastIndex >= oldestIndex);
  return mergeRuns(
    runsSinceOldestBackup.toSorted((left, right) => left.firstIndex - right.firstIndex),
  );
}

/**
 * The latest time at which the archive is known to have held every change of the cluster. Returns 0
 * if the `head` file could not be read, in which case `head.what` describes the problem.
 */
export async function completeUntilMs(source: ArchiveSource, lineage: Lineage): Promise<number> {
  const { head, folder } = lineage;
  if ("what" in head) return 0;
  if (head.isLeaderTime === true) return head.timeMs;
  // The head's time came from the archiver's clock, which may be ahead of the leader's. To estimate
  // by how much, compare a segment's time (archiver's clock) with its last timestamp (leader's
  // clock). Use the largest difference among several recent segments, because different nodes may
  // have archived them.
  const group = (await listGroups(source, folder)).at(-1) ?? 0;
  const recent = (await listSegments(source, folder, group)).slice(-CLOCK_SKEW_SAMPLE_SEGMENTS);
  let archiverClockAheadMs = 0;
  for await (const segment of readIntactSegments(source, lineage, recent)) {
    const lastTimestampMs = timedEntries(segment).findLast(({ timeMs }) => timeMs !== null)?.timeMs;
    archiverClockAheadMs = Math.max(
      archiverClockAheadMs,
      segment.header.timeMs - (lastTimestampMs ?? Infinity),
    );
  }
  return head.timeMs - (archiverClockAheadMs > ARCHIVER_READ_DELAY_MS ? archiverClockAheadMs : 0);
}

/** When the store's current revision was written. Null if the history does not record that. */
export function revisionTimeMs({ history, revision }: KvStateMachine): number | null {
  const page = history.list({ ...ALL_CHANGES_QUERY, fromRevision: revision, limit: 1 });
  const [change] = "code" in page ? [] : page.changes;
  if (change !== undefined) return change.timeMs;
  // The first revision of a new, restored or recovered cluster has no change to take the time from.
  return history.oldestTimeMs;
}

/** Whether the store's history has a change with a timestamp later than `timeMs`. */
export function hasChangeAfter({ history }: KvStateMachine, timeMs: number): boolean {
  for (let cursor: HistoryCursor | null = null; ;) {
    const page = history.list({ ...ALL_CHANGES_QUERY, cursor });
    if ("code" in page) return false;
    if (page.changes.some((change) => (change.timeMs ?? 0) > timeMs)) return true;
    if (page.rest === null) return false;
    cursor = page.rest;
  }
}

const ALL_CHANGES_QUERY = {
  key: Uint8Array.of(0),
  rangeEnd: Uint8Array.of(0),
  fromRevision: 0,
  toRevision: 0,
  limit: 0,
  isOldestFirst: false,
  cursor: null,
};

function splitSegmentAtTime(
  { fullBackups }: Lineage,
  segment: Segment,
  timeMs: number,
): EntryRun[] {
  // An entry without a timestamp may have been written long before its segment was archived. If a
  // full backup taken by `timeMs` contains the entry, the entry cannot be later than `timeMs`.
  const earlierBackup = fullBackups.findLast(
    (backup) => backup.index <= segment.header.index && backup.timeMs <= timeMs,
  );
  const singleEntryRuns = timedEntries(segment).flatMap(
    ({ entry: { index }, timeMs: atMs, isApproximate }) => {
      const isInEarlierBackup = isApproximate && index <= (earlierBackup?.index ?? 0);
      return atMs === null
        ? []
        : [{ firstIndex: index, lastIndex: index, isLater: atMs > timeMs && !isInEarlierBackup }];
    },
  );
  return mergeRuns(singleEntryRuns);
}

function mergeRuns(runs: readonly EntryRun[]): EntryRun[] {
  const result: EntryRun[] = [];
  for (const run of runs) {
    const last = result.at(-1);
    // Skip a run that is already covered. Segments written by two archivers may overlap.
    if (run.lastIndex <= (last?.lastIndex ?? 0)) continue;
    if (last?.isLater === run.isLater) last.lastIndex = run.lastIndex;
    else result.push(run);
  }
  return result;
}

/**
 * The timestamp of a command, or null if it has none. Access-control changes always have a
 * timestamp. Other commands have one only if their data format supports timestamps.
 */
function readTimestamp(data: Uint8Array): number | null {
  const timestampMs = wallClockOf(data);
  if (timestampMs !== null) return timestampMs;
  const command = decodeCommand(data);
  return command.kind === "changeAccess" ? (command.wallClockMs ?? null) : null;
}
