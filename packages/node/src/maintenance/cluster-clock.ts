import type { Term } from "@quorate/wire";
import type { RaftDriver } from "../driver/raft-driver.ts";
import { decodeCommand } from "../kv/commands/command-codec.ts";
import type { RaftView } from "../raft/index.ts";

/**
 * Cluster time advances by at most this much after the newest command. While there are leases, a
 * leader proposes a timestamp every second. A longer gap means that the cluster had no leader, so
 * no client could renew its lease or session.
 */
const SILENCE_MAX_MS = 10_000;

/**
 * The time that a leader stamps on its commands, and by which sessions and leases expire (Diss.
 * §6.3). A new leader continues from the timestamp of the newest command in its log, plus the
 * monotonic time since it received that command. It received the command after it was stamped, so
 * its time is never ahead of the previous leader's. Wall clocks, clock skew and leader changes
 * therefore never expire anything early. Time never decreases within a term, and the state machine
 * keeps the maximum across terms.
 */
export class ClusterClock {
  readonly #nowMs: () => number;
  readonly #appliedTimeMs: () => number;
  readonly #unappliedTimeMs: () => number | null;
  #receivedMs: number;
  #term: Term = 0;
  #startMs = 0;
  #startTimeMs = 0;
  #lastTimeMs = 0;
  #notedTimeMs = 0;
  #notedMs = 0;

  /**
   * `appliedTimeMs` returns the highest timestamp of any applied command. `unappliedTimeMs` returns
   * the timestamp of the newest unapplied command in the log, or null if there is none.
   */
  constructor(
    nowMs: () => number,
    appliedTimeMs: () => number,
    unappliedTimeMs: () => number | null,
  ) {
    this.#nowMs = nowMs;
    this.#appliedTimeMs = appliedTimeMs;
    this.#unappliedTimeMs = unappliedTimeMs;
    this.#receivedMs = nowMs();
  }

  /**
   * Records when entries were last appended, including this node's own: it may lead again before it
   * applies them.
   */
  onStep(before: RaftView, after: RaftView): void {
    const isSameLog =
      before.lastLogIndex === after.lastLogIndex && before.lastLogTerm === after.lastLogTerm;
    // The no-op that a new leader appends has no timestamp.
    const becameLeader = before.role !== "leader" && after.role === "leader";
    if (!isSameLog && !becameLeader) this.#receivedMs = this.#nowMs();
  }

  /** Call after entries were applied. Records when the newest timestamp was first seen. */
  applied(): void {
    const appliedMs = this.#appliedTimeMs();
    if (appliedMs <= this.#notedTimeMs) return;
    this.#notedTimeMs = appliedMs;
    this.#notedMs = this.#nowMs();
  }

  /** This node's estimate of the cluster time. It is never ahead of the leader's. */
  estimate(): number {
    this.applied();
    if (this.#notedTimeMs === 0) return this.#appliedTimeMs();
    return this.#since(this.#notedTimeMs, this.#notedMs);
  }

  /** The timestamp, in whole ms, for a command that is proposed now in `term`. */
  stamp(term: Term): number {
    const nowMs = this.#nowMs();
    const appliedMs = this.#appliedTimeMs();
    if (term !== this.#term) {
      this.#term = term;
      this.#startMs = nowMs;
      // An unapplied command may come from a leader whose time was behind that of all its
      // predecessors.
      const unappliedMs = this.#unappliedTimeMs();
      this.#startTimeMs =
        unappliedMs === null ? this.estimate() : this.#since(unappliedMs, this.#receivedMs);
      this.#lastTimeMs = appliedMs;
    }
    const timeMs = Math.floor(this.#startTimeMs + nowMs - this.#startMs);
    this.#lastTimeMs = Math.max(this.#lastTimeMs, appliedMs, timeMs);
    return this.#lastTimeMs;
  }

  /** Advances `timeMs`, which cluster time had reached by local time `atMs`, to the present. */
  #since(timeMs: number, atMs: number): number {
    return Math.floor(timeMs + Math.min(this.#nowMs() - atMs, SILENCE_MAX_MS));
  }
}

/** The timestamp of the newest unapplied command in a node's log, or null if there is none. */
export function newestUnappliedTimeMs(
  driver: Pick<RaftDriver<unknown>, "view" | "lastApplied" | "entryAt">,
): number | null {
  for (let index = driver.view().lastLogIndex; index > driver.lastApplied; index--) {
    const entry = driver.entryAt(index);
    const command = entry?.kind === "command" ? decodeCommand(entry.data) : null;
    // Commands in the simplest encoding have no timestamp.
    if (command !== null && command.kind !== "invalid" && command.clusterTimeMs > 0) {
      return command.clusterTimeMs;
    }
  }
  return null;
}
