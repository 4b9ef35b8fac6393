import type { Clock, Timer } from "../../ports/clock.ts";

const TICK_MS = 250;
/** A longer time between two ticks is a pause or a stall of the node, which may have missed reports. */
const TICK_MAX_MS = 500;
/** A process reports every second, whatever its handlers do. */
export const SILENCE_MAX_MS = 5000;
/** Before its first report, Node.js itself must start, perhaps from a cold disk. */
const FIRST_SILENCE_MAX_MS = 15_000;

/**
 * Notices that a handlers' process stands still as a whole, as after SIGSTOP or under a debugger. Its own
 * time limits then stand still too. Only time counts in which the node ran and waited for that process.
 */
export class SilenceWatch {
  readonly #clock: Clock;
  readonly #onSilent: () => void;
  #leftMs = FIRST_SILENCE_MAX_MS;
  #isWaiting = false;
  #timer: Timer | null = null;

  constructor(clock: Clock, onSilent: () => void) {
    this.#clock = clock;
    this.#onSilent = onSilent;
  }

  noteReport(): void {
    this.#leftMs = SILENCE_MAX_MS;
  }

  /** The timer outlasts a wait, so that a batch costs none of its own. */
  setWaiting(isWaiting: boolean): void {
    this.#isWaiting = isWaiting;
    if (isWaiting && this.#timer === null) this.#tickLater();
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #tickLater(): void {
    const sinceMs = this.#clock.nowMs();
    this.#timer = this.#clock.after(TICK_MS, () => {
      this.#timer = null;
      if (!this.#isWaiting) return;
      this.#leftMs -= Math.min(this.#clock.nowMs() - sinceMs, TICK_MAX_MS);
      if (this.#leftMs > 0) this.#tickLater();
      else this.#onSilent();
    });
  }
}
