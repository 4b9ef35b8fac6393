import type { Term } from "@quorate/wire";
import type { Clock } from "../ports/clock.ts";
import type { RaftConfig, RaftView } from "../raft/index.ts";

/**
 * Voters refuse to vote for a period after each heartbeat. The lease lasts only this fraction of
 * that period, to allow for clock drift.
 */
const LEASE_FRACTION = 0.9;

interface SentRound {
  readonly round: number;
  readonly earliestSendMs: number;
}

/**
 * The period in which a leader may serve reads without a round trip (Diss. §6.4.1). A voter that
 * receives a heartbeat votes for no other node for one election timeout. So once a quorum has
 * acknowledged a round of heartbeats, no other leader can be elected for that long.
 *
 * The leader reads its clock before it sends a round, and measures the lease from that moment. This
 * clock keeps running while the machine is suspended. The lease is safe only if no member's clock
 * runs more than 10 % faster than another's.
 */
export class LeaderLease {
  readonly #durationMs: number;
  readonly #stallThresholdMs: number;
  #term: Term = 0;
  /** Rounds that no quorum has acknowledged yet, oldest first. */
  #unconfirmedRounds: SentRound[] = [];
  #newestRound = 0;
  #leaseStartMs = Number.NEGATIVE_INFINITY;
  #lastTickMs: number;
  /**
   * The term in which a leadership transfer began. The lease stays disabled in that term, because
   * the transfer's target may take over at any time.
   */
  #revokedTerm: Term | null = null;

  constructor(times: {
    readonly electionTimeoutMs: number;
    readonly heartbeatIntervalMs: number;
    readonly tickIntervalMs: number;
    readonly nowMs: number;
  }) {
    const { electionTimeoutMs, heartbeatIntervalMs, tickIntervalMs, nowMs } = times;
    // A voter's election timer can expire early, so subtract a margin. After its event loop has
    // stalled, a voter may first read the heartbeat, which resets its timer, and then run the
    // overdue ticks. Those ticks add up to at most one heartbeat interval, and the next regular
    // tick may be due at once.
    const voteRefusalMs = electionTimeoutMs - heartbeatIntervalMs - tickIntervalMs;
    this.#durationMs = voteRefusalMs * LEASE_FRACTION;
    this.#stallThresholdMs = heartbeatIntervalMs + tickIntervalMs;
    this.#lastTickMs = nowMs;
  }

  /**
   * Call on each tick. A long gap since the previous tick means that this process has stalled, so
   * the lease and all earlier rounds are discarded.
   */
  onTick(nowMs: number): void {
    if (nowMs - this.#lastTickMs > this.#stallThresholdMs) this.#reset();
    this.#lastTickMs = nowMs;
  }

  /**
   * Updates the lease from `view`, the Raft core's state after a batch of inputs. `beforeInputsMs`
   * is a time before the core received those inputs, so any new heartbeat round was sent no
   * earlier.
   */
  observe(view: RaftView, beforeInputsMs: number): void {
    if (view.role !== "leader" || view.currentTerm !== this.#term) {
      this.#reset();
      this.#newestRound = 0;
      this.#term = view.currentTerm;
    }
    if (view.role !== "leader") return;
    if (view.transferTarget !== null) this.revoke(view.currentTerm);
    if (view.round > this.#newestRound) {
      this.#newestRound = view.round;
      this.#unconfirmedRounds.push({ round: view.round, earliestSendMs: beforeInputsMs });
    }
    while ((this.#unconfirmedRounds[0]?.round ?? Number.POSITIVE_INFINITY) <= view.confirmedRound) {
      this.#leaseStartMs = this.#unconfirmedRounds.shift()?.earliestSendMs ?? this.#leaseStartMs;
    }
  }

  /**
   * Disables the lease for this term, because a leadership transfer has begun. Voters vote for the
   * transfer's target even right after a heartbeat (Diss. §4.2.3).
   */
  revoke(term: Term): void {
    this.#revokedTerm = term;
  }

  isValid(nowMs: number): boolean {
    const isTickOverdue = nowMs - this.#lastTickMs > this.#stallThresholdMs;
    return (
      this.#term !== this.#revokedTerm &&
      !isTickOverdue &&
      nowMs < this.#leaseStartMs + this.#durationMs
    );
  }

  #reset(): void {
    this.#unconfirmedRounds = [];
    this.#leaseStartMs = Number.NEGATIVE_INFINITY;
  }
}

export function createLease({
  config,
  tickIntervalMs,
  clock,
}: {
  readonly config: RaftConfig;
  readonly tickIntervalMs: number;
  readonly clock: Clock;
}): LeaderLease {
  return new LeaderLease({
    electionTimeoutMs: config.electionTicks * tickIntervalMs,
    heartbeatIntervalMs: config.heartbeatTicks * tickIntervalMs,
    tickIntervalMs,
    nowMs: clock.nowMs(),
  });
}
