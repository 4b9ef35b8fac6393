import type { NetworkStack } from "../network-stack.ts";

/**
 * The shortest busy period that counts as a stall. Shorter ones are ordinary turns of the event
 * loop.
 */
const STALL_MIN_MS = 10;

/** Measures how long a message may have waited in its socket because the event loop was busy. */
export class LoopStalls {
  readonly #stack: NetworkStack;
  #busyMs: number;

  constructor(stack: NetworkStack) {
    this.#stack = stack;
    this.#busyMs = stack.busyMs?.() ?? 0;
  }

  /** The loop's busy time since the previous call, in whole ms; 0 if it is negligible. */
  takeStallMs(): number {
    const before = this.#busyMs;
    this.#busyMs = this.#stack.busyMs?.() ?? 0;
    const stallMs = Math.round(this.#busyMs - before);
    return stallMs < STALL_MIN_MS ? 0 : stallMs;
  }
}
