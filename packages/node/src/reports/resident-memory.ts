import { residentBytes } from "../handlers/parent/handler-usage.ts";
import type { Clock } from "../ports/clock.ts";

/** How long a reading is cached. Each one costs a system call and parsing. */
const MAX_AGE_MS = 500;

/** The resident memory of the node and its handlers' processes, read at most twice a second. */
export class ResidentMemory {
  readonly #clock: Clock;
  #bytes = 0;
  #readAtMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get bytes(): number {
    const nowMs = this.#clock.nowMs();
    if (nowMs - this.#readAtMs > MAX_AGE_MS) {
      this.#readAtMs = nowMs;
      try {
        this.#bytes = residentBytes();
      } catch {
        // `rss()` opens a file, so it throws if the process has run out of file descriptors. Keep
        // the last value.
      }
    }
    return this.#bytes;
  }
}
