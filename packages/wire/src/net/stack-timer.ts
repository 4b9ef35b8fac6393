/** A scheduled callback that can be canceled. */
export interface StackTimer {
  /** Prevents the callback from running. Idempotent. */
  cancel(): void;
  /** Lets the process exit even though this timer is pending. */
  unref(): void;
}
