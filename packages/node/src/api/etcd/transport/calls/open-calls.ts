import type { MethodName } from "@quorate/wire/etcd";
import { Code, EtcdError } from "@quorate/wire/etcd";
import type { Clock, Timer } from "../../../../ports/clock.ts";
import { etcdError, MEMBER_STUCK_ERROR } from "../../errors.ts";

/**
 * How often deadlines are checked. One periodic sweep is cheaper than a timer per call. A call may
 * outlive its deadline by up to one interval, which is harmless because clients enforce their own
 * deadlines.
 */
const SWEEP_INTERVAL_MS = 100;

/**
 * How long the cluster may be without a leader before streams that require one are ended, as a
 * multiple of the minimum election timeout. Six allows for three elections of up to two timeouts
 * each.
 */
const MAX_LEADERLESS_ELECTION_TIMEOUTS = 6;

/**
 * Calls that are admitted even during an election. When the leader dies, its clients reopen these
 * calls on a follower at once, and give up if they get `no leader`. In etcd, the follower accepts
 * the calls because it has not yet noticed that the leader is gone. A Quorate follower notices
 * sooner, and without this list would refuse them.
 */
const METHODS_ADMITTED_DURING_ELECTION: ReadonlySet<MethodName> = new Set([
  "Watch",
  "LeaseKeepAlive",
]);

export interface OpenCall {
  readonly name: MethodName;
  readonly deadlineMs: number | null;
  readonly requiresLeader: boolean;
  /** Whether the call may stay open indefinitely: it is a stream, or waits for a lock. */
  readonly mayRunIndefinitely: boolean;
  end(error: EtcdError): void;
}

export interface OpenCallsOptions {
  readonly clock: Clock;
  readonly electionTimeoutMs: number;
  readonly hasLeader: () => boolean;
}

const NO_LEADER = etcdError(Code.unavailable, "no leader");
export const STOPPED: EtcdError = etcdError(Code.unavailable, "server stopped");
const DEADLINE_EXCEEDED = new EtcdError(Code.deadlineExceeded, "context deadline exceeded");

/**
 * Tracks the calls in progress. It ends a call when its deadline passes, when it requires a leader
 * and there is none, or when the node stops.
 */
export class OpenCalls {
  readonly #options: OpenCallsOptions;
  readonly #calls = new Set<OpenCall>();
  #timer: Timer | null = null;
  #leaderlessSinceMs: number | null = null;
  #isLeaderlessTooLong = false;
  #isStuck = false;
  #onEmpty: (() => void) | null = null;
  #isDraining = false;

  constructor(options: OpenCallsOptions) {
    this.#options = options;
  }

  get isStuck(): boolean {
    return this.#isStuck;
  }

  /**
   * A member is stuck while its store is not keeping up with the cluster. During that time,
   * watches are ended and new ones are refused, because etcd's clients resume them elsewhere. They
   * do not resume the calls of locks and elections, so those go on by reading from the leader.
   */
  setMemberStuck(isStuck: boolean): void {
    this.#isStuck = isStuck;
    for (const call of this.#calls) {
      const refusal = this.#errorIfMemberStuck(call);
      if (refusal !== null) call.end(refusal);
    }
  }

  /** Starts tracking `call`, and returns null. If the call is refused, returns the error instead. */
  add(call: OpenCall): EtcdError | null {
    if (this.#isDraining) return STOPPED;
    const refusal = this.#errorIfMemberStuck(call);
    if (refusal !== null) return refusal;
    if (call.requiresLeader && !this.#options.hasLeader()) {
      if (this.#isLeaderlessTooLong || !METHODS_ADMITTED_DURING_ELECTION.has(call.name)) {
        return NO_LEADER;
      }
    }
    this.#calls.add(call);
    if (call.deadlineMs !== null || call.requiresLeader) this.#sweepLater();
    return null;
  }

  remove(call: OpenCall): void {
    this.#calls.delete(call);
    if (this.#calls.size === 0) this.#onEmpty?.();
  }

  /**
   * Refuses new calls, and ends those that may run indefinitely. Then waits up to `limitMs` for the
   * rest to finish.
   */
  async drain(limitMs: number): Promise<void> {
    this.#isDraining = true;
    for (const call of this.#calls) if (call.mayRunIndefinitely) call.end(STOPPED);
    if (this.#calls.size === 0) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const limitTimer = this.#options.clock.after(limitMs, resolve);
    this.#onEmpty = resolve;
    await promise;
    limitTimer.cancel();
  }

  stop(): void {
    this.#isDraining = true;
    this.#timer?.cancel();
    for (const call of this.#calls) call.end(STOPPED);
  }

  #errorIfMemberStuck({ name }: OpenCall): EtcdError | null {
    return this.#isStuck && name === "Watch" ? MEMBER_STUCK_ERROR : null;
  }

  #sweepLater(): void {
    this.#timer ??= this.#options.clock.after(SWEEP_INTERVAL_MS, () => this.#sweep());
  }

  #sweep(): void {
    const { clock, hasLeader, electionTimeoutMs } = this.#options;
    const nowMs = clock.nowMs();
    const leaderlessSinceMs = hasLeader() ? null : (this.#leaderlessSinceMs ?? nowMs);
    this.#isLeaderlessTooLong =
      nowMs - (leaderlessSinceMs ?? nowMs) >= MAX_LEADERLESS_ELECTION_TIMEOUTS * electionTimeoutMs;
    let needsAnotherSweep = leaderlessSinceMs !== null;
    for (const call of this.#calls) {
      if (nowMs >= (call.deadlineMs ?? Infinity)) call.end(DEADLINE_EXCEEDED);
      // End only streams and waits for locks. Other calls may be writes that still commit, and `no
      // leader` would wrongly tell the client that the write was not applied.
      else if (this.#isLeaderlessTooLong && call.requiresLeader && call.mayRunIndefinitely) {
        call.end(NO_LEADER);
      } else needsAnotherSweep ||= call.deadlineMs !== null || call.requiresLeader;
    }
    this.#leaderlessSinceMs = leaderlessSinceMs;
    this.#timer = null;
    if (needsAnotherSweep) this.#sweepLater();
  }
}
