import type { Term } from "@quorate/wire";
import type { Clock } from "../ports/clock.ts";
import type { RaftConfig, RaftView } from "../raft/index.ts";

/** Fraction of the voters' no-vote period that the lease uses, to allow for clock drift. */
const DRIFT_MARGIN = 0.9;

interface SentRound {
  readonly round: number;
  readonly notBeforeMs: number;
}

/**
 * The period in which a leader may serve reads without a round trip (Diss. §6.4.1). A heartbeat
 * round that a quorum has acknowledged proves that those voters heard from this leader after the
 * round began, and they vote for no other node for an election timeout after that. The lease is
 * measured from before the round was sent, on this node's clock, which keeps running while the
 * machine is suspended. It assumes that no member's clock runs more than 10 % faster than
 * another's.
 */
export class LeaderLease {
  readonly #durationMs: number;
  readonly #stallMs: number;
  #term: Term = 0;
  /** Rounds that no quorum has acknowledged yet, oldest first. */
  #rounds: SentRound[] = [];
  #newestRound = 0;
  #beganMs = Number.NEGATIVE_INFINITY;
  #lastTickMs: number;
  /** A term with a leadership transfer. The target may take over at any later time in that term. */
  #revokedTerm: Term | null = null;

  constructor(times: {
    readonly electionTimeoutMs: number;
    readonly heartbeatIntervalMs: number;
    readonly tickIntervalMs: number;
    readonly nowMs: number;
  }) {
    const { electionTimeoutMs, heartbeatIntervalMs, tickIntervalMs, nowMs } = times;
    // A voter that reads a heartbeat after its event loop has stalled still counts the stall's late
    // ticks: at most one heartbeat interval of them, and the next tick may be due at once.
    const noVoteMs = electionTimeoutMs - heartbeatIntervalMs - tickIntervalMs;
    this.#durationMs = noVoteMs * DRIFT_MARGIN;
    this.#stallMs = heartbeatIntervalMs + tickIntervalMs;
    this.#lastTickMs = nowMs;
  }

  /** Call on each tick. After a stall, all earlier rounds are discarded. */
  ticked(nowMs: number): void {
    if (nowMs - this.#lastTickMs > this.#stallMs) this.#drop();
    this.#lastTickMs = nowMs;
  }

  /** `view` is the core's state after inputs that it received no earlier than `beforeMs`. */
  observe(view: RaftView, beforeMs: number): void {
    if (view.role !== "leader" || view.currentTerm !== this.#term) {
      this.#drop();
      this.#newestRound = 0;
      this.#term = view.currentTerm;
    }
    if (view.role !== "leader") return;
    if (view.transferTarget !== null) this.revoke(view.currentTerm);
    if (view.round > this.#newestRound) {
      this.#newestRound = view.round;
      this.#rounds.push({ round: view.round, notBeforeMs: beforeMs });
    }
    while ((this.#rounds[0]?.round ?? Number.POSITIVE_INFINITY) <= view.confirmedRound) {
      this.#beganMs = this.#rounds.shift()?.notBeforeMs ?? this.#beganMs;
    }
  }

  /**
   * Disables the lease for this term: voters grant a transfer's target their vote (Diss. §4.2.3).
   */
  revoke(term: Term): void {
    this.#revokedTerm = term;
  }

  holds(nowMs: number): boolean {
    const isLate = nowMs - this.#lastTickMs > this.#stallMs;
    return this.#term !== this.#revokedTerm && !isLate && nowMs < this.#beganMs + this.#durationMs;
  }

  #drop(): void {
    this.#rounds = [];
    this.#beganMs = Number.NEGATIVE_INFINITY;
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
