/**
 * Deletes expired full backups and log segments from the archive.
 *
 * The archive has one folder per lineage. A lineage is a cluster's history from one restore or
 * recovery to the next. Besides backups and segments, the folder holds a `head` file, which records
 * how far archiving has got, and claim files, which record the process that may write to the
 * folder.
 *
 * Within a lineage, expiry does not depend on the date. Each lineage has an age counter, `ageMs`,
 * which advances with a monotonic clock, and only while the archive is up to date with the cluster.
 * So neither a wrong wall clock nor an outage can make the current lineage's data expire.
 */
import type { LogIndex, OriginId } from "@quorate/wire";
import {
  type ArchivePart,
  headName,
  listFulls,
  listGroups,
  listSegments,
  parseLineageName,
} from "@quorate/wire/backup";

import type { ArchiverPorts } from "./archiver-ports.ts";
import { readHeader } from "./lineage-listing.ts";
import { claimName, listClaimGenerations, type WriterState } from "./writer-claim.ts";

/**
 * To tell how old its data is, the archiver periodically records a pair `[ageMs, index]`, called a
 * mark: at that age, the log had been archived up to that index. This constant is the number of
 * marks per retention period. Data expires only when a mark does, so it may be kept for up to 1/50
 * of the period longer than required.
 */
const MARKS_PER_RETENTION = 50;

/**
 * Adds `elapsedMs` to the lineage's age, and periodically records the age and the archived `index`
 * as a mark. Once that mark is older than the retention period, so is every backup below its index.
 */
export function recordAge(
  writerState: WriterState,
  retentionMs: number,
  elapsedMs: number,
  index: LogIndex,
): void {
  writerState.ageMs += Math.floor(elapsedMs);
  const [markAgeMs = -Infinity] = writerState.marks.at(-1) ?? [];
  if (writerState.ageMs - markAgeMs < retentionMs / MARKS_PER_RETENTION) return;
  const firstNeededMark = Math.max(0, lastExpiredMarkPosition(writerState, retentionMs));
  writerState.marks = [...writerState.marks.slice(firstNeededMark), [writerState.ageMs, index]];
}

function lastExpiredMarkPosition({ ageMs, marks }: WriterState, retentionMs: number): number {
  return marks.findLastIndex(([markAgeMs]) => ageMs - markAgeMs >= retentionMs);
}

interface RetentionContext {
  readonly folder: string;
  readonly writerState: WriterState;
  /** Resolves to whether the backup is intact. */
  readonly verify: (backup: ArchivePart) => Promise<boolean>;
}

export interface CurrentLineage extends RetentionContext {
  readonly clusterId: string;
  /** The name of the lineage, which is also the name of its folder. */
  readonly history: string;
  /** The ids of the earlier lineages that this one has superseded through a restore or recovery. */
  readonly replaces: readonly OriginId[];
  /** The lineage's newest full backup. */
  readonly newestBackup: ArchivePart;
  /** The cluster's wall clock. */
  readonly clusterTimeMs: number;
}

/**
 * Deletes everything that is not needed to restore to a time within the retention period. Call only
 * while the current lineage is restorable.
 */
export async function deleteExpired(
  ports: ArchiverPorts,
  current: CurrentLineage,
  signal: AbortSignal,
): Promise<void> {
  const { clusterId, writerState } = current;
  if (lastExpiredMarkPosition(writerState, ports.retentionMs) === -1) return;
  await deleteExpiredFiles(ports, current, signal);
  for await (const { name, isFolder } of ports.target.list(clusterId)) {
    if (isFolder && isPredecessor(name, current)) {
      await deleteLineageIfExpired(ports, `${clusterId}/${name}`, current, signal);
    }
  }
}

/**
 * Finds the last intact full backup that predates the retention period, and deletes the backups and
 * segments before it. Writes nothing, so it also works on a full disk.
 */
export async function deleteExpiredFiles(
  ports: ArchiverPorts,
  { folder, writerState, verify }: RetentionContext,
  signal: AbortSignal,
): Promise<void> {
  const { target, log, retentionMs } = ports;
  const [, cutoffIndex = 0] =
    writerState.marks[lastExpiredMarkPosition(writerState, retentionMs)] ?? [];
  const expired = (await listFulls(target, folder)).filter(({ index }) => index < cutoffIndex);
  for (const oldestKeptBackup of expired.toReversed()) {
    // Older data may be deleted only if `oldestKeptBackup` is intact. The check is skipped if that
    // is the archive's first backup. Only log segments precede the first backup, and they are
    // useless without an earlier backup.
    if (oldestKeptBackup !== expired[0] && !(await verify(oldestKeptBackup))) continue;
    if ((await deleteBefore(ports, folder, oldestKeptBackup, signal)) > 0) {
      log(
        "info",
        `deleted the expired backups and changes before revision ${oldestKeptBackup.revision}`,
      );
    }
    return;
  }
}

/**
 * Whether the lineage called `name` was superseded by the current one. A lineage's name has two
 * parts. `origin` is the id that a cluster gets when it is created, restored or recovered. `fork`
 * numbers successive lineages with the same origin.
 */
function isPredecessor(name: string, { history: lineage, replaces }: CurrentLineage): boolean {
  const [other, own] = [parseLineageName(name), parseLineageName(lineage)];
  return replaces.includes(other.origin) || (other.origin === own.origin && other.fork < own.fork);
}

/**
 * Deletes a superseded lineage, unless it was written to within the retention period. A superseded
 * lineage may still be in use: if a backup was restored only as a test, the original cluster keeps
 * running and archiving.
 */
async function deleteLineageIfExpired(
  ports: ArchiverPorts,
  folder: string,
  successor: CurrentLineage,
  signal: AbortSignal,
): Promise<void> {
  const { target, log, retentionMs } = ports;
  const cutoffMs = successor.clusterTimeMs - retentionMs;
  const headAndBackups = [
    await readHeader(target, headName(folder)),
    ...(await listFulls(target, folder)),
  ];
  if (headAndBackups.some((part) => part !== null && part.timeMs >= cutoffMs)) return;
  const hasFullBackups = headAndBackups.length > 1;
  if (hasFullBackups && !(await successor.verify(successor.newestBackup))) return;
  const deletedBackupCount = await deleteBefore(ports, folder, null, signal);
  await target.delete(headName(folder));
  for (const claim of await listClaimGenerations(target, folder)) {
    await target.delete(claimName(folder, claim));
  }
  if (deletedBackupCount > 0) log("info", `deleted ${folder}, which was replaced and has expired`);
}

/**
 * Deletes the backups and segments before the backup `oldestKeptBackup`, or all of them if
 * `oldestKeptBackup` is null. Returns the number of deleted backups. Backups are deleted before
 * segments, so that after a crash every remaining backup still has the segments that follow it.
 */
async function deleteBefore(
  { target }: ArchiverPorts,
  folder: string,
  oldestKeptBackup: ArchivePart | null,
  signal: AbortSignal,
): Promise<number> {
  const index = oldestKeptBackup?.index ?? Infinity;
  const remove = (name: string): Promise<void> => {
    signal.throwIfAborted();
    return target.delete(name);
  };
  // Compare names rather than indexes. `oldestKeptBackup` may have replaced a damaged backup at the
  // same index, and the damaged backup must be deleted too.
  const olderBackups = (await listFulls(target, folder)).filter(
    ({ name }) => oldestKeptBackup === null || name < oldestKeptBackup.name,
  );
  for (const { name } of olderBackups) await remove(name);
  for (const group of await listGroups(target, folder)) {
    if (group > index) break;
    for (const segment of await listSegments(target, folder, group)) {
      if (segment.index <= index) await remove(segment.name);
    }
  }
  return olderBackups.length;
}
