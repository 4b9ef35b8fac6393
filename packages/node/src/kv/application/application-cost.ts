import type { Clock } from "../../ports/clock.ts";
import { workOfBytes, workOfMs } from "../../ports/work.ts";

/**
 * A reply's bytes count this many times toward a command's cost, because they are copied, encoded,
 * and written to a socket.
 */
const REPLY_COST_FACTOR = 4;
/** Roughly how many recent commands count toward the mean cost of a command. */
const WORK_SAMPLES = 16;
/** Roughly how many recent commands count toward the peak reply size. */
const REPLY_SAMPLES = 256;

/**
 * Hashing the user's state machine can be slow, so a token bucket limits hashing to a fraction of
 * the node's time. There is one bucket, or time budget, for each purpose:
 * - `check`: the periodic consistency checks, which compare the members' states.
 * - `status`: status requests.
 */
const HASH_TIME_FRACTIONS = { check: 1 / 10, status: 1 / 40 };
/** The size of each time budget: how much hashing may run in one burst. */
const HASH_BURST_MS = 100;
/**
 * If hashing is slow, only some consistency checks compute a hash, so that hashing takes at most
 * this fraction of the node's time. That is half of the budget. The budget then runs out only when
 * the node replays its log, which runs many checks in quick succession.
 */
const CHECK_TARGET_TIME_FRACTION = HASH_TIME_FRACTIONS.check / 2;
/**
 * If hashing takes at most this long, every consistency check computes a hash. There are at most
 * four checks a second.
 */
const QUICK_HASH_MAX_MS = 25;

type HashPurpose = "check" | "status";
export type Stopwatch = Pick<Clock, "nowMs">;

/**
 * Measures what the application's methods cost on this node. The application is the user's own
 * state machine. The measurements affect only when the methods run, never their results.
 */
export class ApplicationCost {
  /** The total work measured so far. One unit of work is about 50 ns (see ports/work.ts). */
  work = 0;
  readonly #clock: Stopwatch;
  #meanCommandWork = 0;
  #peakReplyBytes = 0;
  #lastHashDurationMs = 0;
  /** Rate limiter state: the time at which each of the two hashing budgets will be full again. */
  readonly #budgetFullAtMs = { check: -Infinity, status: -Infinity };

  /** Without a clock, all durations are measured as zero. */
  constructor(clock: Stopwatch = { nowMs: () => 0 }) {
    this.#clock = clock;
  }

  /** The mean work of recent commands. */
  get meanCommandWork(): number {
    return Math.floor(this.#meanCommandWork);
  }

  /** About the size of the largest recent reply. */
  get replyBytes(): number {
    return Math.floor(this.#peakReplyBytes);
  }

  /**
   * The interval between the consistency checks that compute a hash, or 0 if every check does. The
   * interval is measured in cluster time, which comes from the log entries and so is the same on
   * all members.
   */
  get hashPeriodMs(): number {
    if (this.#lastHashDurationMs <= QUICK_HASH_MAX_MS) return 0;
    return 2 ** Math.ceil(Math.log2(this.#lastHashDurationMs / CHECK_TARGET_TIME_FRACTION));
  }

  measureCommand(apply: () => Uint8Array | null): Uint8Array | null {
    const beganMs = this.#clock.nowMs();
    const reply = apply();
    const bytes = reply?.length ?? 0;
    const work = workOfMs(this.#clock.nowMs() - beganMs) + REPLY_COST_FACTOR * workOfBytes(bytes);
    this.work += work;
    this.#meanCommandWork += (work - this.#meanCommandWork) / WORK_SAMPLES;
    this.#peakReplyBytes = Math.max(bytes, this.#peakReplyBytes * (1 - 1 / REPLY_SAMPLES));
    return reply;
  }

  /**
   * Whether this consistency check should compute a hash. That is so if the cluster time has passed
   * a multiple of `hashPeriodMs` since the previous check.
   *
   * Members can compare hashes only if they hash at the same log entry. Each member has its own
   * `hashPeriodMs`, but that value is always a power of two. So whenever the member with the
   * longest interval hashes, so do the others.
   */
  isHashDue(previousCheckTimeMs: number, clusterTimeMs: number): boolean {
    const periodMs = this.hashPeriodMs;
    return (
      periodMs === 0 ||
      Math.floor(clusterTimeMs / periodMs) > Math.floor(previousCheckTimeMs / periodMs)
    );
  }

  /** Calls `hash` and measures it. Returns null instead if the time budget for `purpose` is exhausted. */
  hashWithinBudget(purpose: HashPurpose, hash: () => string): string | null {
    const beganMs = this.#clock.nowMs();
    const [timeFraction, refilledAtMs] = [
      HASH_TIME_FRACTIONS[purpose],
      Math.max(beganMs, this.#budgetFullAtMs[purpose]),
    ];
    if ((refilledAtMs - beganMs) * timeFraction > HASH_BURST_MS) return null;
    const value = hash();
    this.#lastHashDurationMs = this.#clock.nowMs() - beganMs;
    this.#budgetFullAtMs[purpose] = refilledAtMs + this.#lastHashDurationMs / timeFraction;
    this.work += workOfMs(this.#lastHashDurationMs);
    return value;
  }
}
