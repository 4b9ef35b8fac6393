import type { Clock } from "../ports/clock.ts";
import { workOfBytes, workOfMs } from "../ports/work.ts";

/**
 * How many passes over its bytes a reply is charged: it is copied, encoded, and written to a
 * socket.
 */
const REPLY_PASSES = 4;
/** The estimates follow about this many recent commands. */
const WORK_SAMPLES = 16;
const REPLY_SAMPLES = 256;

/**
 * The share of the node's time that the application's `hash` may take after an initial burst: for
 * checks that compare the members' states, and for status requests.
 */
const HASH_SHARES = { check: 1 / 10, status: 1 / 40 };
const HASH_BURST_MS = 100;
/** Checks are scheduled for half of their share, so that only a replay of the log exhausts it. */
const SCHEDULED_SHARE = HASH_SHARES.check / 2;
/** A hash that takes at most this long runs at every check. There are at most four checks a second. */
const QUICK_HASH_MS = 25;

type HashUse = "check" | "status";
export type Stopwatch = Pick<Clock, "nowMs">;

/**
 * Measures an application's methods on this node. The measurements affect only when the methods
 * run, never their results.
 */
export class ApplicationCost {
  /** A running count, in the units of ports/work.ts. */
  work = 0;
  readonly #clock: Stopwatch;
  #commandWork = 0;
  #replyBytes = 0;
  #hashMs = 0;
  /** For each use, the time at which the hashes so far will have averaged out to its allowed share. */
  readonly #withinShareAtMs = { check: -Infinity, status: -Infinity };

  /** Without a clock, no method takes any time. */
  constructor(clock: Stopwatch = { nowMs: () => 0 }) {
    this.#clock = clock;
  }

  /** The mean work of recent commands. */
  get commandWork(): number {
    return Math.floor(this.#commandWork);
  }

  /** About the size of the largest recent reply. */
  get replyBytes(): number {
    return Math.floor(this.#replyBytes);
  }

  /** The cluster time between two checks that call `hash`. 0: every check does. */
  get hashPeriodMs(): number {
    if (this.#hashMs <= QUICK_HASH_MS) return 0;
    return 2 ** Math.ceil(Math.log2(this.#hashMs / SCHEDULED_SHARE));
  }

  measureCommand(apply: () => Uint8Array | null): Uint8Array | null {
    const beganMs = this.#clock.nowMs();
    const reply = apply();
    const bytes = reply?.length ?? 0;
    const work = workOfMs(this.#clock.nowMs() - beganMs) + REPLY_PASSES * workOfBytes(bytes);
    this.work += work;
    this.#commandWork += (work - this.#commandWork) / WORK_SAMPLES;
    this.#replyBytes = Math.max(bytes, this.#replyBytes * (1 - 1 / REPLY_SAMPLES));
    return reply;
  }

  /**
   * Whether a new hash period has begun between the cluster times of two checks. Members can
   * compare only hashes of the same entry, yet each member has its own period. All periods are
   * powers of two, so whenever the slowest member hashes, so do the others.
   */
  isHashDue(previousMs: number, clusterTimeMs: number): boolean {
    const periodMs = this.hashPeriodMs;
    return (
      periodMs === 0 || Math.floor(clusterTimeMs / periodMs) > Math.floor(previousMs / periodMs)
    );
  }

  /** Returns null, without calling `hash`, if `use` has had its share of the time. */
  rationHash(use: HashUse, hash: () => string): string | null {
    const beganMs = this.#clock.nowMs();
    const [share, withinShareAtMs] = [
      HASH_SHARES[use],
      Math.max(beganMs, this.#withinShareAtMs[use]),
    ];
    if ((withinShareAtMs - beganMs) * share > HASH_BURST_MS) return null;
    const value = hash();
    this.#hashMs = this.#clock.nowMs() - beganMs;
    this.#withinShareAtMs[use] = withinShareAtMs + this.#hashMs / share;
    this.work += workOfMs(this.#hashMs);
    return value;
  }
}
