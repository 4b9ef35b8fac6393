/** A scheduled call that can be cancelled. */
export interface Timer {
  /** Prevents the call, if it has not happened yet. Idempotent. */
  cancel(): void;
}

/** Monotonic time and scheduling. No decision depends on the wall clock (Diss. §6.4.1). */
export interface Clock {
  /**
   * Fractional milliseconds since an arbitrary fixed point. Never decreases, and keeps advancing
   * while the process is stopped or the machine is suspended.
   */
  nowMs(): number;
  /** Calls `fn` once, no sooner than `delayMs` from now. */
  after(delayMs: number, fn: () => void): Timer;
  /** Calls `fn` once, after the data that is currently ready on the sockets has been read. */
  soon(fn: () => void): void;
}
