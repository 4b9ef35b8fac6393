/**
 * A scheduled callback that can be canceled. It comes from a `NetworkStack`, the interface to real
 * or simulated sockets and timers.
 */
export interface StackTimer {
  /** Prevents the callback from running. Idempotent. */
  cancel(): void;
  /** Lets the process exit even though this timer is pending. */
  unref(): void;
}
