import type { LogIndex } from "@quorate/wire";
import type { Clock } from "../ports/clock.ts";

/**
 * Tells when a started node has applied the entries that it knew to be committed. Until then its
 * store shows an older history, in which neither the node nor its peers could see a fork.
 */
export class StartupReplay {
  readonly #clock: Clock;
  readonly #commitIndex: LogIndex;
  /** Null once the replay is over. */
  #waiting: (() => void)[] | null;

  constructor(clock: Clock, start: { lastApplied: LogIndex; commitIndex: LogIndex }) {
    this.#clock = clock;
    this.#commitIndex = start.commitIndex;
    this.#waiting = start.lastApplied < start.commitIndex ? [] : null;
  }

  /** Calls `done` at once if the replay is over, and otherwise in a turn of its own. */
  whenOver(done: () => void): void {
    if (this.#waiting === null) done();
    else this.#waiting.push(done);
  }

  applied(index: LogIndex): void {
    if (this.#waiting === null || index < this.#commitIndex) return;
    for (const done of this.#waiting) this.#clock.soon(done);
    this.#waiting = null;
  }
}
