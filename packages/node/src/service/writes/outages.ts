/**
 * The longest grace period: the extra time that clients get to renew their leases after an outage.
 * A restarted node cannot measure the outage, so it grants this maximum.
 */
export const GRACE_MAX_MS = 10_000;

/**
 * A period without commits must be longer than this to count as an outage. It is longer than a
 * failover with the default timeouts, and well below the shortest lease TTL.
 */
export const OUTAGE_MIN_MS = 750;
/** An outage of at most this length counts as short. */
const SHORT_OUTAGE_MAX_MS = 5000;
/**
 * The rate limit on short outages. Up to this many in a row get a grace period. After that, only
 * one per `SHORT_OUTAGE_INTERVAL_MS` does.
 */
const SHORT_OUTAGE_BURST_LIMIT = 3;
const SHORT_OUTAGE_INTERVAL_MS = 60_000;

/**
 * Decides which periods without commits count as outages, after which leases get a grace period.
 * Short outages are rate-limited. Otherwise a slow disk or a series of slow failovers would keep
 * dead clients' leases alive forever.
 */
export class Outages {
  /**
   * The rate limit on short outages is a token bucket. This is the time at which the bucket is full
   * again.
   */
  #bucketFullAtMs = -Infinity;
  readonly #outageThresholdMs: number;

  /**
   * `messageDelayMs` is the artificial delay of each message when the cluster runs in slow motion
   * (the setting `slow`). A commit then takes two such delays, which must not count as an outage.
   */
  constructor(messageDelayMs: number) {
    this.#outageThresholdMs = OUTAGE_MIN_MS + 2 * messageDelayMs;
  }

  /**
   * The grace period after an outage of `downMs`. It grows with the outage, because a client that
   * backs off exponentially may wait about as long again before it retries.
   */
  static graceMs(downMs: number): number {
    return Math.min(GRACE_MAX_MS, 2 * downMs);
  }

  /**
   * How far leases count down during a period without commits that is not an outage. Leases must
   * count down a little, so that abandoned leases still expire. The amount is capped, so that a
   * lease does not expire just because its renewal could not commit.
   */
  elapsedLeaseTimeMs(downMs: number): number {
    return Math.min(downMs, this.#outageThresholdMs);
  }

  /**
   * Empties the token bucket, because a restarted node does not know how many grace periods were
   * granted.
   */
  onRestart(nowMs: number): void {
    this.#bucketFullAtMs = nowMs + SHORT_OUTAGE_BURST_LIMIT * SHORT_OUTAGE_INTERVAL_MS;
  }

  /** Whether a period without commits is longer than a failover or a slow commit. */
  isStall(downMs: number): boolean {
    return downMs > this.#outageThresholdMs;
  }

  /**
   * Whether a period without commits, which lasted `downMs` and ended at `nowMs`, counts as an
   * outage.
   */
  isOutage(downMs: number, nowMs: number): boolean {
    if (!this.isStall(downMs)) return false;
    const hasToken =
      this.#bucketFullAtMs - nowMs <= (SHORT_OUTAGE_BURST_LIMIT - 1) * SHORT_OUTAGE_INTERVAL_MS;
    return hasToken || downMs > SHORT_OUTAGE_MAX_MS;
  }

  /** Call once on every node when a period without commits has ended, whatever its length. */
  recordDowntime(downMs: number, nowMs: number): void {
    if (downMs > SHORT_OUTAGE_MAX_MS || !this.isOutage(downMs, nowMs)) return;
    this.#bucketFullAtMs = Math.max(this.#bucketFullAtMs, nowMs) + SHORT_OUTAGE_INTERVAL_MS;
  }
}
