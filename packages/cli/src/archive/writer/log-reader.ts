import { decodeEntries, type LineagePosition, type LogEntry } from "@quorate/wire";
import type { ReadEntriesReply } from "@quorate/wire";
import { ANY_STAMPS, type StampRange } from "@quorate/wire/backup";

import type { ArchiverPorts } from "./archiver-ports.ts";
import { retry } from "./retry.ts";

const POLL_MS = 250;
/**
 * Up to this many bytes of entries are buffered while the archive's storage is unreachable. At the
 * limit, reading pauses and falls behind the cluster.
 */
const PENDING_MAX_BYTES = 32 * 1024 * 1024;
/** The estimated memory overhead of an entry or a batch, in addition to its data. */
const OBJECT_OVERHEAD_BYTES = 256;

/** The entries of one reply. */
export interface Batch {
  readonly entries: readonly LogEntry[];
  readonly bytes: number;
  /** Whether entries just before this batch were compacted away before they could be read. */
  readonly followsGap: boolean;
  /**
   * How far the log has been read. `index` and `term` are those of the last entry read. The other
   * fields, such as the revision, are copied from the batch's `applied` position.
   */
  readonly position: LineagePosition;
  /** How far the replying node has applied its log. */
  readonly applied: LineagePosition;
  /** The replying node's wall clock at the time of the reply. */
  readonly timeMs: number;
  /** A lower bound on the leader's current clock, or null if the reply gives none. */
  readonly leaderTimeMs: number | null;
  /** The earliest and latest timestamps that the leader gave the entries. */
  readonly stamps: StampRange | null;
  /**
   * True if the entries do not affect the state that a restore produces, so archiving them can be
   * deferred.
   */
  readonly isDeferrable: boolean;
  /**
   * The time of the request, if this batch ends at the node's last applied entry. Null if the node
   * had more entries to read.
   */
  readonly caughtUpAtMs: number | null;
}

/**
 * Whether both replies come from the same lineage, that is, from one unbroken history of the log. A
 * lineage ends when the cluster is restored, recovered or replaced, or when its log diverges from
 * what was read. Archiving must also begin anew when the cluster gets an application.
 */
export function isSameLineage(reply: ReadEntriesReply, firstReply: ReadEntriesReply): boolean {
  return (
    reply.clusterId === firstReply.clusterId &&
    reply.origin === firstReply.origin &&
    !reply.isForked &&
    hasSameApplication(reply, firstReply)
  );
}

export function hasSameApplication(reply: ReadEntriesReply, firstReply: ReadEntriesReply): boolean {
  return (
    reply.hasApplication === firstReply.hasApplication &&
    reply.summary?.effects === firstReply.summary?.effects
  );
}

/**
 * Polls the cluster for new log entries, and keeps them in a bounded queue until they are written
 * to the archive. Stops when the lineage changes (see {@link isSameLineage}).
 */
export class LogReader {
  /**
   * The batches not yet written, oldest first. An empty batch at the end is replaced when the next
   * batch arrives.
   */
  readonly pendingBatches: Batch[] = [];
  /** The cluster's wall clock in the latest reply. */
  clusterTimeMs: number;
  readonly #ports: ArchiverPorts;
  readonly #firstReply: ReadEntriesReply;
  readonly #onGap: (index: number) => void;
  #position: LineagePosition;
  #followsGap: boolean;
  /**
   * Whether `#position.revision` is known to be the store's revision at `#position.index`. The node
   * reports only its latest revision, which can be higher in two cases:
   * - The node has applied entries that this reader has not read yet.
   * - The node is partway through an entry that expires leases. Its revision has advanced, but its
   * applied index has not.
   * The revision is therefore trusted only if reading has caught up and the last two replies agree
   * on it.
   */
  #isRevisionExact = false;

  /**
   * @param onGap is called when unread entries were lost to log compaction. It receives the index
   * of the last skipped entry.
   */
  constructor(
    ports: ArchiverPorts,
    firstReply: ReadEntriesReply,
    from: { readonly position: LineagePosition; readonly followsGap: boolean },
    onGap: (index: number) => void,
  ) {
    this.#ports = ports;
    this.#firstReply = firstReply;
    this.#onGap = onGap;
    this.clusterTimeMs = firstReply.timeMs;
    this.#position = from.position;
    this.#followsGap = from.followsGap;
  }

  get position(): LineagePosition {
    return this.#position;
  }

  get pendingBytes(): number {
    return this.pendingBatches.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Follows the log until a reply comes from another lineage, and returns that reply. */
  async run(signal: AbortSignal): Promise<ReadEntriesReply> {
    const { clock, source } = this.#ports;
    for (;;) {
      while (this.pendingBytes >= PENDING_MAX_BYTES) await clock.sleep(POLL_MS / 5, signal);
      let requestedAtMs = 0;
      const reply = await retry(
        this.#ports,
        { what: "read from the cluster", signal, pauseMaxMs: POLL_MS },
        () => {
          requestedAtMs = clock.nowMs();
          return source.read(this.#position, signal);
        },
      );
      if (!isSameLineage(reply, this.#firstReply)) return reply;
      if (this.#enqueueBatch(reply, requestedAtMs)) await clock.sleep(POLL_MS, signal);
    }
  }

  /** Queues the reply's entries as a batch. Returns whether reading has caught up with the node. */
  #enqueueBatch(reply: ReadEntriesReply, requestedAtMs: number): boolean {
    const { applied, timeMs, records, isCompacted, summary } = reply;
    const entries = decodeEntries(records);
    const { index, term } = isCompacted ? applied : (entries.at(-1) ?? this.#position);
    if (isCompacted) {
      this.#followsGap = true;
      this.#onGap(index);
    }
    const isSameRevision = applied.revision === this.#position.revision;
    this.clusterTimeMs = timeMs;
    this.#position = { ...applied, index, term };
    const isCaughtUp = index === applied.index;
    if (this.pendingBatches.at(-1)?.entries.length === 0) this.pendingBatches.pop();
    this.pendingBatches.push({
      entries,
      bytes: records.length + (entries.length + 1) * OBJECT_OVERHEAD_BYTES,
      followsGap: this.#followsGap,
      position: this.#position,
      applied,
      timeMs,
      ...batchTimes(reply),
      isDeferrable:
        summary?.isRoutine === true && isCaughtUp && this.#isRevisionExact && !this.#followsGap,
      caughtUpAtMs: isCaughtUp ? requestedAtMs : null,
    });
    if (entries.length > 0) this.#followsGap = false;
    this.#isRevisionExact = isCaughtUp && isSameRevision;
    return isCaughtUp;
  }
}

function batchTimes({ summary, timeMs }: ReadEntriesReply): Pick<Batch, "leaderTimeMs" | "stamps"> {
  const { isLeader = false, stamps = ANY_STAMPS } = summary ?? {};
  if (isLeader) return { stamps, leaderTimeMs: timeMs };
  /** The range `ANY_STAMPS` is a placeholder for unknown timestamps. */
  const hasKnownTimestamps = stamps !== null && stamps.earliestMs > ANY_STAMPS.earliestMs;
  return { stamps, leaderTimeMs: hasKnownTimestamps ? stamps.latestMs : null };
}
