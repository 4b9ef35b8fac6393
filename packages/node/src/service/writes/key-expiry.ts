import { durationOfId, EXPIRY_MAX_MS, expiryId, type LeaseId } from "@quorate/wire";
import type { KvStateMachine } from "../../kv/kv-state-machine.ts";
import type { Clock } from "../../ports/clock.ts";
import type { ClockCheck } from "./clock-check.ts";
import type { ClusterClock, Period } from "./cluster-clock.ts";
import { withExpiryTimes } from "./expiry-times.ts";
import type { MajorityClock } from "./majority-clock.ts";
import { OUTAGE_MIN_MS, Outages } from "./outages.ts";

interface Dependencies {
  readonly store: Pick<KvStateMachine, "earliestExpiryMs" | "isReservedId">;
  readonly clock: Pick<Clock, "nowMs">;
  readonly clusterClock: Pick<ClusterClock, "isPaused" | "lastStall" | "lastElection">;
  readonly majorityClock: Pick<MajorityClock, "reachedMs" | "notPassedMs">;
  /** Not needed if the readings of the peers' clocks are never outdated. */
  readonly clockCheck?: Pick<ClockCheck, "isSettled">;
}

/** A leader's decisions about expiry times: which one a TTL gets, and which have passed (decision 55). */
export class KeyExpiry {
  readonly #node: Dependencies;
  #judgedElection: Period | null = null;
  /** The time before this leader's election, if an overdue key shows that nothing was committed then. */
  #stallBeforeElection: Period | null = null;
  /** The majority's wall clock minus this node's monotonic one, at the last check. */
  #clockOffsetMs = Infinity;
  /** The time that the majority's wall clock last stepped over. */
  #skipped: Period | null = null;

  constructor(node: Dependencies) {
    this.#node = node;
  }

  /** False for a round trip after this node's wall clock has stepped. A TTL must then wait. */
  mayDate(): boolean {
    return this.#node.clockCheck?.isSettled() ?? true;
  }

  /** The time from which a TTL counts that is given now. */
  startMs(): number {
    return this.#node.majorityClock.notPassedMs();
  }

  /**
   * The command with an expiry time for each TTL. Below data format 16 a TTL stays, and the store
   * answers it with `leaseNotFound`.
   */
  date<Command extends { readonly kind: string }>(command: Command): Command {
    let startMs: number | undefined;
    // The puts of a batch mostly have one TTL.
    let last: { readonly given: LeaseId; readonly dated: LeaseId } | undefined;
    return withExpiryTimes(command, (given) => {
      if (given === last?.given) return last.dated;
      if (!this.#node.store.isReservedId(given)) return given;
      startMs ??= this.startMs();
      const timeMs = Math.min(startMs + (durationOfId(given) ?? 0), EXPIRY_MAX_MS);
      last = { given, dated: expiryId(timeMs) };
      return last.dated;
    });
  }

  /** The time left until `timeMs`. Null once it has passed, and no key up to it remains. */
  remainingMs(timeMs: number): number | null {
    const { majorityClock, store } = this.#node;
    const reachedMs = majorityClock.reachedMs();
    if (reachedMs === null) return Math.max(0, timeMs - this.startMs());
    if (timeMs > reachedMs) return timeMs - reachedMs;
    return store.earliestExpiryMs <= timeMs ? 0 : null;
  }

  /** The time up to which keys are to be deleted now. Null if that would delete none. */
  dueThroughMs(): number | null {
    const { store, clusterClock, majorityClock } = this.#node;
    const reachedMs = majorityClock.reachedMs();
    if (reachedMs !== null) this.#noticeStep(reachedMs);
    if (store.earliestExpiryMs === Infinity) {
      this.#judgedElection = clusterClock.lastElection;
      this.#stallBeforeElection = null;
      this.#skipped = null;
      return null;
    }
    if (reachedMs === null || clusterClock.isPaused) return null;
    this.#judgeElection(reachedMs - store.earliestExpiryMs);
    const heldMs = Math.max(
      this.#heldMs(clusterClock.lastStall),
      this.#heldMs(this.#stallBeforeElection),
      this.#heldMs(this.#skipped),
    );
    const throughMs = Math.floor(reachedMs - heldMs);
    return store.earliestExpiryMs <= throughMs ? throughMs : null;
  }

  /**
   * Nobody could renew a key in the time that the clock steps over, so that is a stall. A virtual
   * machine that was paused may show no other sign of it.
   */
  #noticeStep(reachedMs: number): void {
    const nowMs = this.#node.clock.nowMs();
    const stepMs = reachedMs - nowMs - this.#clockOffsetMs;
    this.#clockOffsetMs = reachedMs - nowMs;
    if (stepMs > OUTAGE_MIN_MS) this.#skipped = { startMs: nowMs - stepMs, endMs: nowMs };
  }

  /**
   * Without leases an idle leader writes nothing, so its followers cannot tell whether it could. But
   * one that could would not have left a key overdue.
   */
  #judgeElection(overdueMs: number): void {
    const { lastElection } = this.#node.clusterClock;
    if (lastElection === null || lastElection === this.#judgedElection) return;
    this.#judgedElection = lastElection;
    const overdueAtElectionMs = overdueMs - (this.#node.clock.nowMs() - lastElection.endMs);
    this.#stallBeforeElection = overdueAtElectionMs > OUTAGE_MIN_MS ? lastElection : null;
  }

  /**
   * How far expiry stays behind the clock after `stall`. Leases are not charged for a stall that has
   * no grace period, but an expiry time is. So the keys that have come due since it began get one.
   * Older ones do not, so that they go even if one stall follows another.
   */
  #heldMs(stall: Period | null): number {
    if (stall === null) return 0;
    const nowMs = this.#node.clock.nowMs();
    const isInGracePeriod = nowMs < stall.endMs + Outages.graceMs(stall.endMs - stall.startMs);
    return isInGracePeriod ? nowMs - stall.startMs : 0;
  }
}
