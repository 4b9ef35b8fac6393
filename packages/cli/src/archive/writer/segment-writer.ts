import assert from "node:assert/strict";
import type { LineagePosition, LogIndex } from "@quorate/wire";
import {
  encodeSegment,
  GROUP_SEGMENTS,
  headName,
  joinStamps,
  type SegmentHeader,
  segmentName,
  type StampRange,
} from "@quorate/wire/backup";

import type { ArchiverPorts } from "./archiver-ports.ts";
import type { FullBackups } from "./full-backups.ts";
import type { Batch, LogReader } from "./log-reader.ts";
import { recordAge } from "./retention.ts";
import { retry } from "./retry.ts";
import { HEARTBEAT_MS, type WriterClaim } from "./writer-claim.ts";

/**
 * The archiver continuously copies the Raft log into files called segments, each with consecutive
 * entries. A segment is written `SEGMENT_EVERY_MS` after the previous one, or sooner once
 * `SEGMENT_TARGET_BYTES` are pending.
 */
const SEGMENT_EVERY_MS = 1000;
const SEGMENT_TARGET_BYTES = 8 * 1024 * 1024;
/**
 * Some log entries do not affect the state that a restore produces. While only such entries are
 * pending, the next segment is deferred, up to this time and this number of entries. The limits are
 * low, so that an archiver that was killed can still fetch the entries from the nodes' logs.
 */
const DEFER_MAX_MS = 180_000;
const DEFERRED_ENTRIES_MAX = 2000;
const CHECK_EVERY_MS = 50;

export interface SegmentWriterContext {
  readonly folder: string;
  readonly identity: Pick<SegmentHeader, "clusterId" | "history" | "replaces">;
  /** The lock that makes this archiver the folder's only writer. The lock is renewed before writes. */
  readonly claim: WriterClaim;
  readonly logReader: LogReader;
  readonly fullBackups: FullBackups;
  /**
   * The contents of the head file, as the previous archiver left it. The head file records where
   * the archived log ends.
   */
  readonly head: SegmentHeader | null;
  /**
   * The highest log index that earlier archivers wrote, even if that segment file has since been
   * lost. 0 if they wrote no segment.
   */
  readonly lastArchivedIndex: LogIndex;
}

/**
 * Writes the entries that the `LogReader` has read into segment files, and keeps the head file up
 * to date.
 */
export class SegmentWriter {
  readonly #ports: ArchiverPorts;
  readonly #context: SegmentWriterContext;
  /**
   * The group of segments that is being written. Each group has its own subfolder, which is named
   * after the group's first log index.
   */
  #currentGroup = {
    firstIndex: 0 as LogIndex,
    segmentCount: GROUP_SEGMENTS,
    timestampRange: null as StampRange | null,
  };
  #lastSegmentAtMs = -Infinity;
  #lastHeadWrite = { atMs: -Infinity, isRestorable: false };
  #lastArchivedIndex: LogIndex;
  /** The log position at the end of the last batch that was written. */
  #writtenPosition: LineagePosition | null = null;
  /**
   * The time at which the log reader last reached the end of the log. `isLeaderTime` is true if the
   * leader reported this time, and false if the time comes from the log.
   */
  #caughtUpClusterTime: { readonly timeMs: number; readonly isLeaderTime: boolean };
  #lastCaughtUpAtMs: number | null = null;

  constructor(ports: ArchiverPorts, context: SegmentWriterContext) {
    this.#ports = ports;
    this.#context = context;
    const { timeMs = 0, isLeaderTime = false } = context.head ?? {};
    this.#caughtUpClusterTime = { timeMs, isLeaderTime };
    this.#lastArchivedIndex = context.lastArchivedIndex;
  }

  /**
   * Writes batches as they become due. Once `isEnding` returns true, writes the remaining batches
   * and returns.
   */
  async run(isEnding: () => boolean, signal: AbortSignal): Promise<void> {
    const { clock } = this.#ports;
    const { logReader } = this.#context;
    while (!isEnding() || logReader.pendingBatches.length > 0) {
      const { pendingBatches } = logReader;
      const canDefer = this.#canDefer(pendingBatches);
      const waitMs = canDefer ? DEFER_MAX_MS : SEGMENT_EVERY_MS;
      const isDue = isEnding() || clock.nowMs() - this.#lastSegmentAtMs >= waitMs;
      if (pendingBatches.length > 0 && (isDue || logReader.pendingBytes >= SEGMENT_TARGET_BYTES)) {
        await this.#writeBatches(takeBatches(pendingBatches), isEnding(), signal);
      } else if (canDefer && this.#isHeadDue) {
        await this.#writeHead(pendingBatches.slice(-1), signal);
      } else await clock.sleep(CHECK_EVERY_MS, signal);
    }
  }

  #canDefer(pending: readonly Batch[]): boolean {
    const last = pending.at(-1);
    if (last === undefined || this.#writtenPosition === null) return false;
    const { index } = this.#writtenPosition;
    // Do not defer entries that a full backup already covers: an archived log that ends before the
    // backup would look damaged.
    if ((this.#context.fullBackups.baseBackup?.index ?? 0) > index) return false;
    return (
      last.position.index - index < DEFERRED_ENTRIES_MAX &&
      pending.every(({ isDeferrable }) => isDeferrable)
    );
  }

  get #isHeadDue(): boolean {
    const { atMs, isRestorable } = this.#lastHeadWrite;
    return (
      this.#ports.clock.nowMs() - atMs >= HEARTBEAT_MS ||
      isRestorable !== (this.#context.fullBackups.verifiedBaseBackup !== null)
    );
  }

  async #writeBatches(
    batches: readonly Batch[],
    isFinalWrite: boolean,
    signal: AbortSignal,
  ): Promise<void> {
    const { fullBackups, identity } = this.#context;
    const [first, last] = [batches[0], batches.at(-1)];
    assert(first !== undefined && last !== undefined, "there is no batch to write");
    const header = { ...identity, ...last.position, previousIndex: this.#lastArchivedIndex };
    const lastNonEmptyBatch = batches.findLast(({ entries }) => entries.length > 0);
    if (lastNonEmptyBatch !== undefined) {
      const { epochNumber: seenEpochNumber, epochId: seenEpochId } = last.applied;
      await this.#writeSegment(
        { ...header, timeMs: lastNonEmptyBatch.timeMs, seenEpochNumber, seenEpochId },
        batches,
        signal,
      );
    }
    this.#writtenPosition = last.position;
    // The head file must point to a position that can be restored. If the archiver missed some
    // entries (`followsGap`), update the head file only if a new segment was written, or a full
    // backup exists at exactly this index.
    const isPositionRestorable =
      !first.followsGap || fullBackups.verifiedBaseBackup?.index === header.index;
    if (
      lastNonEmptyBatch !== undefined ||
      ((this.#isHeadDue || isFinalWrite) && isPositionRestorable)
    ) {
      await this.#writeHead(batches, signal);
    }
  }

  /**
   * Writes the head file. Each of `batches` must already be archived, or hold only entries that do
   * not affect a restore.
   */
  async #writeHead(batches: readonly Batch[], signal: AbortSignal): Promise<void> {
    const {
      fullBackups: { verifiedBaseBackup },
      identity,
      folder,
    } = this.#context;
    const position = this.#writtenPosition;
    assert(position !== null, "a head is written before the first batch");
    const caughtUpBatch = batches.findLast(({ caughtUpAtMs }) => caughtUpAtMs !== null);
    if (caughtUpBatch !== undefined) {
      const { leaderTimeMs, timeMs } = caughtUpBatch;
      this.#caughtUpClusterTime = {
        timeMs: leaderTimeMs ?? timeMs,
        isLeaderTime: leaderTimeMs !== null,
      };
    }
    this.#lastHeadWrite = {
      atMs: this.#ports.clock.nowMs(),
      isRestorable: verifiedBaseBackup !== null,
    };
    const head = {
      ...identity,
      ...position,
      ...this.#caughtUpClusterTime,
      previousIndex: this.#lastArchivedIndex,
    };
    await this.#putWithRetry(headName(folder), encodeSegment(head), batches.at(-1), signal);
    if (verifiedBaseBackup !== null && caughtUpBatch !== undefined) {
      this.#recordProgress(caughtUpBatch, verifiedBaseBackup.index);
    }
  }

  async #writeSegment(
    header: SegmentHeader,
    batches: readonly Batch[],
    signal: AbortSignal,
  ): Promise<void> {
    const entries = batches.flatMap((batch) => batch.entries);
    const firstIndex = header.index - entries.length + 1;
    if (batches[0]?.followsGap === true || this.#currentGroup.segmentCount >= GROUP_SEGMENTS) {
      this.#currentGroup = { firstIndex, segmentCount: 0, timestampRange: null };
    }
    this.#currentGroup.segmentCount += 1;
    this.#lastSegmentAtMs = this.#ports.clock.nowMs();
    const name = segmentName(this.#context.folder, this.#currentGroup.firstIndex, {
      ...header,
      firstIndex,
    });
    const groupTimestampRange = batches
      .map(({ stamps }) => stamps)
      .reduce(joinStamps, this.#currentGroup.timestampRange);
    this.#currentGroup.timestampRange = groupTimestampRange;
    const bytes = encodeSegment(
      groupTimestampRange === null ? header : { ...header, groupStamps: groupTimestampRange },
      entries,
    );
    await this.#putWithRetry(name, bytes, batches.at(-1), signal);
    this.#lastArchivedIndex = Math.max(this.#lastArchivedIndex, header.index);
    this.#context.fullBackups.recordSegment(header.index, bytes.length);
  }

  #putWithRetry(
    name: string,
    bytes: Buffer,
    lastBatch: Batch | undefined,
    signal: AbortSignal,
  ): Promise<void> {
    return retry(this.#ports, { what: "write to the archive", signal }, async () => {
      await this.#context.claim.renewIfNeeded(lastBatch?.applied);
      await this.#ports.target.put(name, bytes);
    });
  }

  #recordProgress({ caughtUpAtMs, position }: Batch, lastFullBackupIndex: LogIndex): void {
    const { progress, retentionMs } = this.#ports;
    assert(caughtUpAtMs !== null, "the batch does not reach the end of the log");
    const elapsedMs = caughtUpAtMs - (this.#lastCaughtUpAtMs ?? caughtUpAtMs);
    // Backups expire by age, and they age only while the archive is up to date. If the log reader
    // took long to reach the end of the log again, the archive was behind during that time. So cap
    // the time that is counted.
    const upToDateMs = Math.min(elapsedMs, 2 * HEARTBEAT_MS);
    // `recordAge` lets a backup age only if the backup's log index is below `index`. In an idle
    // cluster the log stays at the last full backup's index, so that backup would never age. In
    // that case, pass the next index.
    const index = lastFullBackupIndex === position.index ? lastFullBackupIndex + 1 : position.index;
    recordAge(this.#context.claim.writerState, retentionMs, upToDateMs, index);
    this.#lastCaughtUpAtMs = caughtUpAtMs;
    progress.upToDateAtMs = caughtUpAtMs;
    progress.revision = position.revision;
  }
}

/**
 * Removes and returns the batches for the next segment. Stops at a gap in the log, or once the
 * segment is large enough.
 */
function takeBatches(pending: Batch[]): Batch[] {
  let bytes = 0;
  const end = pending.findIndex((batch, at) => {
    const startsNextSegment = at > 0 && (batch.followsGap || bytes >= SEGMENT_TARGET_BYTES);
    bytes += batch.bytes;
    return startsNextSegment;
  });
  return pending.splice(0, end === -1 ? pending.length : end);
}
