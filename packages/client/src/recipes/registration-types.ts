import type { ByteSource } from "../arguments/byte-argument.ts";

/**
 * - `registered`: the key is in the store, with a lease that this client keeps alive.
 * - `registering`: the key or its lease is gone, or may be. The client is registering again.
 * - `superseded`: another process has registered the same id. This one returns if that one leaves.
 * - `closed`: it was deregistered, or its client was closed.
 */
export type RegistrationState = "registered" | "registering" | "superseded" | "closed";

export interface RegisterOptions {
  /**
   * The instance's name. With a stable one, such as the host name, a restarted process replaces its
   * predecessor at once. Default: a random id, so the predecessor stays listed until its TTL ends.
   */
  readonly id?: string;
  /** How long the instance stays listed after it dies, in ms. At least 2,000; default 10,000. */
  readonly ttlMs?: number;
  /** The timeout of the first registration, in ms. Default: the client's. */
  readonly timeoutMs?: number;
  /** Aborting it cancels the first registration, or deregisters. */
  readonly signal?: AbortSignal;
  /** Called with each new state and its cause, with a denial, and with `historyChanged` after a restore. */
  readonly onStateChange?: (state: RegistrationState, error: Error | null) => void;
}

/**
 * An instance of a service. It renews its lease, and registers again after a lost lease, a deleted
 * or overwritten key, a denial, a rebuild or a restore. If the client is closed, the key expires after its TTL.
 */
export interface Registration extends AsyncDisposable {
  readonly id: string;
  /** `services/SERVICE/ID`. */
  readonly key: string;
  readonly state: RegistrationState;
  /** Why it is registering again or closed. Otherwise null, also after {@link deregister}. */
  readonly error: Error | null;
  /**
   * Replaces the value, and resolves once this value or a later one is stored. After a failure with
   * the outcome `unknown`, the registration keeps the new value and stores it as soon as it can.
   * Rejects with `conditionFailed` while the instance is superseded.
   */
  update(
    value: ByteSource,
    options?: { readonly timeoutMs?: number; readonly signal?: AbortSignal },
  ): Promise<void>;
  /**
   * Deletes the key, unless a successor has taken it. If the call fails, the key expires after its
   * TTL, and the call can be retried.
   */
  deregister(options?: {
    readonly timeoutMs?: number;
    readonly signal?: AbortSignal;
  }): Promise<void>;
  /** Like `deregister`, but waits for a second at most, and never rejects. */
  [Symbol.asyncDispose](): Promise<void>;
}
