import { type ByteSource, keyArgument } from "../byte-argument.ts";
import type { RequestOptions } from "../client-options.ts";
import { LIMIT_OPTIONS } from "../known-options.ts";
import { PassedOptions } from "../options-argument.ts";
import type { Lease } from "./lease.ts";
import { takeTurn, type Turn, type TurnParts } from "./turn.ts";

export interface LockOptions {
  /**
   * How long the lock stays taken when its holder dies, in ms, 2,000 at least. Default 10,000. A holder that
   * lives keeps it by itself for as long as it wants.
   */
  readonly ttlMs?: number;
  /** How long to wait for it, in ms. Default Infinity. */
  readonly timeoutMs?: number;
  /** Gives the wait up. It says nothing to a lock that is held. */
  readonly signal?: AbortSignal;
}

/**
 * A lock that this client holds. No lock can keep a process from going on that was stopped while it held
 * it, and does not know yet that another one has it now: see `token`.
 */
export interface Lock extends AsyncDisposable {
  /** The key that stands for the holder. */
  readonly key: Uint8Array;
  /**
   * Grows with each holder. Give it to whatever the lock protects with every write, and refuse there what
   * comes with a smaller token than was seen before: so the writes of an earlier holder do no harm.
   */
  readonly token: number;
  /** Aborts when the lock is lost for any cause, or may be: stop then. Its reason is a RequestError `leaseNotFound`. */
  readonly signal: AbortSignal;
  /** Gives it to the next in line. */
  release(options?: RequestOptions): Promise<void>;
  /** As `release`, but never fails: without an answer the lock is free after its time. */
  [Symbol.asyncDispose](): Promise<void>;
}

const TTL_MS = 10_000;
export const LOCK_OPTIONS: readonly string[] = [...LIMIT_OPTIONS, "ttlMs"];
const NOTHING: Uint8Array = new Uint8Array(0);

/** Fulfilled when this client holds the lock. */
export async function lock(
  parts: TurnParts,
  name: ByteSource,
  options: LockOptions,
): Promise<Lock> {
  const passed = new PassedOptions(options, LOCK_OPTIONS);
  const turn = await takeTurn(parts, {
    name: keyArgument(name),
    value: NOTHING,
    ttlMs: ttlOf(passed),
    limits: passed.limits(Infinity),
  });
  return new HeldLock(turn);
}

export function ttlOf(passed: PassedOptions): number {
  return passed.count("ttlMs", 1) ?? TTL_MS;
}

class HeldLock implements Lock {
  readonly key: Uint8Array;
  readonly token: number;
  readonly #lease: Lease;

  constructor({ key, token, lease }: Turn) {
    this.key = key;
    this.token = token;
    this.#lease = lease;
  }

  get signal(): AbortSignal {
    return this.#lease.signal;
  }

  release(options: RequestOptions = {}): Promise<void> {
    return this.#lease.revoke(options);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#lease[Symbol.asyncDispose]();
  }
}
