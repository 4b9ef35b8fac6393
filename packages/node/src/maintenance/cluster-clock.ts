import type { Term } from "@quorate/wire";
import type { RaftDriver } from "../driver/raft-driver.ts";
import { decodeCommand } from "../kv/commands/command-codec.ts";
import type { RaftView } from "../raft/index.ts";

/**
 * Time counts on for so long after the newest command. A leader that has leases to look after says
 * the time every second: a longer silence is that of a cluster without a leader, in which nobody could
 * keep alive what is theirs.
 */
const SILENCE_MAX_MS = 10_000;

/**
 * The time that a leader writes into the commands that it proposes, and by which sessions and leases
 * end (Diss. §6.3). A new leader goes on from the time of the newest command in its log, by its own
 * monotonic clock since it got that. It got it later than it was stamped, so its time is never ahead of
 * the last leader's: no wall clock, no skew between nodes and no change of leaders ends anything early.
 * Time never goes back within a term, and the state machine keeps the greatest across terms.
 */
export class ClusterClock {
  readonly #nowMs: () => number;
  readonly #appliedTimeMs: () => number;
  readonly #waitingTimeMs: () => number | null;
  #receivedMs: number;
  #term: Term = 0;
  #startMs = 0;
  #startTimeMs = 0;
  #lastTimeMs = 0;
  #notedTimeMs = 0;
  #notedMs = 0;

  /**
   * `appliedTimeMs`: the greatest time of any command that was applied. `waitingTimeMs`: the time of the
   * newest command in the log that is still to be applied; null: there is none.
   */
  constructor(
    nowMs: () => number,
    appliedTimeMs: () => number,
    waitingTimeMs: () => number | null,
  ) {
    this.#nowMs = nowMs;
    this.#appliedTimeMs = appliedTimeMs;
    this.#waitingTimeMs = waitingTimeMs;
    this.#receivedMs = nowMs();
  }

  /** Notes when entries came into the log, its own as well: it may lead again before it applies them. */
  onStep(before: RaftView, after: RaftView): void {
    const isSameLog =
      before.lastLogIndex === after.lastLogIndex && before.lastLogTerm === after.lastLogTerm;
    // What a new leader begins its term with tells no time.
    const isBegin = before.role !== "leader" && after.role === "leader";
    if (!isSameLog && !isBegin) this.#receivedMs = this.#nowMs();
  }

  /** Entries were applied: notes when the newest time came in. */
  applied(): void {
    const appliedMs = this.#appliedTimeMs();
    if (appliedMs <= this.#notedTimeMs) return;
    this.#notedTimeMs = appliedMs;
    this.#notedMs = this.#nowMs();
  }

  /** What the time is by what this node knows: never ahead of a leader's. */
  estimate(): number {
    this.applied();
    if (this.#notedTimeMs === 0) return this.#appliedTimeMs();
    return this.#since(this.#notedTimeMs, this.#notedMs);
  }

  /** The time of a command that is proposed in `term` now: whole ms. */
  stamp(term: Term): number {
    const nowMs = this.#nowMs();
    const appliedMs = this.#appliedTimeMs();
    if (term !== this.#term) {
      this.#term = term;
      this.#startMs = nowMs;
      // What waits may be of a leader whose time was behind that of all before it.
      const waitingMs = this.#waitingTimeMs();
      this.#startTimeMs =
        waitingMs === null ? this.estimate() : this.#since(waitingMs, this.#receivedMs);
      this.#lastTimeMs = appliedMs;
    }
    const timeMs = Math.floor(this.#startTimeMs + nowMs - this.#startMs);
    this.#lastTimeMs = Math.max(this.#lastTimeMs, appliedMs, timeMs);
    return this.#lastTimeMs;
  }

  /** What became of `timeMs`, which was not over when it was `atMs` by this node's clock. */
  #since(timeMs: number, atMs: number): number {
    return Math.floor(timeMs + Math.min(this.#nowMs() - atMs, SILENCE_MAX_MS));
  }
}

/** The time of the newest command that a node has in its log and has not applied; null: there is none. */
export function timeOfWaiting(
  driver: Pick<RaftDriver<unknown>, "view" | "lastApplied" | "entryAt">,
): number | null {
  for (let index = driver.view().lastLogIndex; index > driver.lastApplied; index--) {
    const entry = driver.entryAt(index);
    const command = entry?.kind === "command" ? decodeCommand(entry.data) : null;
    // Commands of the simplest form tell no time.
    if (command !== null && command.kind !== "invalid" && command.clusterTimeMs > 0) {
      return command.clusterTimeMs;
    }
  }
  return null;
}
