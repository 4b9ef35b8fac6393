import type { ByteSource } from "../arguments/byte-argument.ts";
import { requireWholeNumber } from "../arguments/options-argument.ts";
import { Contenders } from "../locks/contenders.ts";
import { HeldLock, type Lock, parseLockOptions, type LockOptions } from "../locks/lock.ts";
import {
  encodeSemaphoreLimit,
  acquire,
  tryAcquire,
  type AcquireOptions,
  type ClientDependencies,
} from "../locks/holder.ts";
import { type HeldWork, whileHeld } from "./with-lock.ts";
import type { OrDefault } from "../arguments/or-default.ts";

/**
 * One of a semaphore's permits, held like a {@link Lock}. Fencing tokens increase in the order in
 * which permits are granted. Unlike with a lock, several tokens can be valid at once.
 */
export type Permit = Lock;

/**
 * Lets up to `limit` contenders hold a permit at once, in order of arrival. Every method rejects with
 * `conditionFailed` if the semaphore is in use with another limit.
 */
export interface Semaphore {
  readonly limit: number;
  /** Waits for a permit. */
  acquire(options?: OrDefault<LockOptions>): Promise<Permit>;
  /** Takes a permit if one is free. Otherwise resolves with null, and leaves no key behind. */
  tryAcquire(options?: OrDefault<LockOptions>): Promise<Permit | null>;
  /**
   * Calls `work` with a permit, and then releases it, even if `work` throws. Rejects with
   * `leaseNotFound` if the permit was lost before `work` ended.
   */
  withPermit<Result>(work: HeldWork<Result>, options?: OrDefault<LockOptions>): Promise<Result>;
}

/** @throws RequestError `invalid` or `tooLarge`. */
export function createSemaphore(
  deps: ClientDependencies,
  name: ByteSource,
  semaphoreLimit: number,
): Semaphore {
  const { name: nameBytes } = new Contenders(name);
  const value = encodeSemaphoreLimit(
    requireWholeNumber("limit", semaphoreLimit, 1, Number.MAX_SAFE_INTEGER),
  );
  const parsePermitOptions = (
    options: OrDefault<LockOptions>,
    timeoutMs: number,
  ): AcquireOptions => ({
    ...parseLockOptions(nameBytes, options, timeoutMs),
    kind: "permit",
    value,
    semaphoreLimit,
  });
  return {
    limit: semaphoreLimit,
    acquire: async (options = {}) =>
      new HeldLock(await acquire(deps, parsePermitOptions(options, Infinity))),
    tryAcquire: async (options = {}) => {
      const holder = await tryAcquire(deps, parsePermitOptions(options, deps.calls.timeoutMs));
      return holder === null ? null : new HeldLock(holder);
    },
    withPermit: async (work, options = {}) =>
      await whileHeld(deps, parsePermitOptions(options, Infinity), work),
  };
}
