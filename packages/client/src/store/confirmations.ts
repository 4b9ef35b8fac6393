import type { PinnedLineage } from "../connection/pinned-lineage.ts";
import type { ClientPlatform } from "../runtime/client-platform.ts";
import { readUptimeOffsetMs } from "./lease.ts";

/**
 * How many linearizable reads are remembered. Mirrors (local copies of keys) compute their
 * staleness from these reads. This many suffice for a mirror that is 20 s behind. A mirror that is
 * further behind overestimates its staleness.
 */
const READS_MAX = 32;

/** A reading of this client's own clock. */
export interface ClockReading {
  readonly atMs: number;
  /** System uptime minus the monotonic clock at that time. It grows while the machine is suspended. */
  readonly uptimeOffsetMs: number;
}

export function readClock(platform: ClientPlatform): ClockReading {
  return { atMs: platform.stack.nowMs(), uptimeOffsetMs: readUptimeOffsetMs(platform) };
}

/** Includes the time during which the machine was suspended. */
export function elapsedMs(since: ClockReading, platform: ClientPlatform): number {
  const { atMs, uptimeOffsetMs } = readClock(platform);
  return atMs - since.atMs + Math.max(0, uptimeOffsetMs - since.uptimeOffsetMs);
}

/**
 * A client's most recent linearizable reads, from which its mirrors compute their staleness.
 * Suppose a read was sent at time T and returned revision R. Then a mirror that has reached R has
 * every write acknowledged before T. A watch event or progress notification gives no such proof: it
 * may come from a lagging node, or have waited in a socket.
 */
export class RecentLinearizableReads {
  static readonly #BY_LINEAGE = new WeakMap<PinnedLineage, RecentLinearizableReads>();

  /**
   * Returns the remembered reads for a lineage. A lineage is one unbroken history of the cluster,
   * and each restore or recovery starts a new one. Revisions from different lineages cannot be
   * compared.
   */
  static forLineage(lineage: PinnedLineage): RecentLinearizableReads {
    const confirmations =
      RecentLinearizableReads.#BY_LINEAGE.get(lineage) ?? new RecentLinearizableReads();
    RecentLinearizableReads.#BY_LINEAGE.set(lineage, confirmations);
    return confirmations;
  }

  /** Called after each new read. */
  readonly listeners: Set<() => void> = new Set();
  readonly #reads: { readonly sentAt: ClockReading; readonly revision: number }[] = [];

  add(sentAt: ClockReading, revision: number): void {
    if (this.#reads.push({ sentAt, revision }) > READS_MAX) this.#reads.shift();
    for (const listener of this.listeners) listener();
  }

  /**
   * The latest time at which a mirror at `revision` was up to date, or `previousUpToDateAt` if that
   * is later.
   */
  lastUpToDateAt(revision: number, previousUpToDateAt: ClockReading): ClockReading {
    let latest = previousUpToDateAt;
    for (const read of this.#reads) {
      if (read.revision <= revision && read.sentAt.atMs > latest.atMs) latest = read.sentAt;
    }
    return latest;
  }
}
