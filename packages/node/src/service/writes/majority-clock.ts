import type { Configuration, NodeId } from "@quorate/wire";
import { quorumValue } from "../../raft/index.ts";
import type { WallClockBounds } from "../../transport/peer-clock.ts";

/** What a {@link MajorityClock} needs from a node. */
export interface ClockSources {
  readonly nodeId: NodeId;
  readonly configuration: () => Configuration;
  /** This node's wall clock, in ms since 1970. */
  readonly wallMs: () => number;
  /** What a peer's wall clock shows now. Null if it has never been read. */
  readonly wallClockOf: (peer: NodeId) => WallClockBounds | null;
}

/** Clocks that differ by less count as agreeing, and a smaller jump of one is no step. */
export const CLOCK_TOLERANCE_MS = 250;

/** Above every time, so that `quorumValue`, which finds the highest of a majority, can find the lowest. */
const END_OF_TIME_MS = Number.MAX_SAFE_INTEGER;

/**
 * The wall clock by which a leader dates and expires keys (decision 55). A minority of wrong clocks
 * never makes a key expire early, even if the leader's is among them. With an odd number of voters
 * that have all been read, both of its times are the median.
 */
export class MajorityClock {
  readonly #sources: ClockSources;

  constructor(sources: ClockSources) {
    this.#sources = sources;
  }

  /** The latest time that a majority of the voters has reached. Null without enough readings. */
  reachedMs(): number | null {
    const ownMs = this.#sources.wallMs();
    const timeMs = quorumValue(
      this.#sources.configuration(),
      (id) => this.#read(id, ownMs, "earliestMs") ?? 0,
    );
    return timeMs === 0 ? null : Math.floor(timeMs);
  }

  /**
   * The earliest time that a majority of the voters has not passed. Without enough readings, it is
   * this node's own.
   */
  notPassedMs(): number {
    const ownMs = this.#sources.wallMs();
    const remainingMs = quorumValue(
      this.#sources.configuration(),
      (id) => END_OF_TIME_MS - Math.ceil(this.#read(id, ownMs, "latestMs") ?? END_OF_TIME_MS),
    );
    return remainingMs === 0 ? Math.ceil(ownMs) : END_OF_TIME_MS - remainingMs;
  }

  /**
   * The voters whose last readings a majority contradicts. If such a voter is down, its reading must
   * go: together with one wrong clock, it would be a majority.
   */
  outvoted(): NodeId[] {
    const { configuration, wallClockOf } = this.#sources;
    const fromMs = (this.reachedMs() ?? -Infinity) - CLOCK_TOLERANCE_MS;
    const toMs = this.notPassedMs() + CLOCK_TOLERANCE_MS;
    const { voters, votersOutgoing } = configuration();
    return [...voters, ...votersOutgoing].filter((id) => {
      const bounds = wallClockOf(id);
      return bounds !== null && (bounds.latestMs < fromMs || bounds.earliestMs > toMs);
    });
  }

  /**
   * A reading is only as exact as a round trip. A clock that may well agree with this node's counts
   * as agreeing, so that times do not jitter in a healthy cluster.
   */
  #read(id: NodeId, ownMs: number, safeBound: keyof WallClockBounds): number | null {
    if (id === this.#sources.nodeId) return ownMs;
    const bounds = this.#sources.wallClockOf(id);
    if (bounds === null) return null;
    return bounds.earliestMs <= ownMs && ownMs <= bounds.latestMs ? ownMs : bounds[safeBound];
  }
}
