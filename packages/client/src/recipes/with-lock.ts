import type { ByteSource } from "../arguments/byte-argument.ts";
import { invalidArgument } from "../arguments/invalid-argument.ts";
import { RequestError } from "../runtime/request-error.ts";
import { type Lock, parseLockOptions, type LockOptions } from "../locks/lock.ts";
import {
  describeAcquireTarget,
  exposeKeyAndPreventLeaseReuse,
  acquire,
  type Holder,
} from "../locks/holder.ts";
import type { AcquireOptions, ClientDependencies } from "../locks/holder.ts";
import { keyLostError } from "../locks/withdrawal.ts";
import type { OrDefault } from "../arguments/or-default.ts";

/** The held lock or semaphore permit, as passed to the function that runs under it. */
export type Holding = Pick<Lock, "key" | "token" | "signal">;

/** A function that runs under a lock or a permit. It should stop when the signal aborts. */
export type HeldWork<Result> = (holding: Holding) => Result | PromiseLike<Result>;

export async function withLock<Result>(
  deps: ClientDependencies,
  name: ByteSource,
  work: HeldWork<Result>,
  options: OrDefault<LockOptions>,
): Promise<Result> {
  return await whileHeld(deps, parseLockOptions(name, options, Infinity), work);
}

/**
 * Runs `work` while holding a lock or a semaphore permit. If the lock or permit is lost meanwhile,
 * the call rejects with an error that says so. That takes priority over an error from `work`, which
 * may be only a consequence of the loss.
 */
export async function whileHeld<Result>(
  deps: ClientDependencies,
  options: AcquireOptions,
  work: HeldWork<Result>,
): Promise<Result> {
  if (typeof work !== "function") throw invalidArgument("work", work, "a function");
  const holder = await acquire(deps, options);
  const { key, token, lease } = holder;
  const holding = {
    get key(): Uint8Array {
      return exposeKeyAndPreventLeaseReuse(holder);
    },
    token,
    signal: lease.signal,
  };
  const [outcome] = await Promise.allSettled([(async () => await work(holding))()]);
  const lockLostError = await checkLockLost(deps, holder);
  await lease.awaitDisposal(lockLostError === null ? lease.release(key) : lease.revoke());
  if (lockLostError !== null) {
    const message = `${describeAcquireTarget(options)} was lost while the function ran, or may have been: ${lockLostError.message}`;
    const cause: unknown = outcome.status === "rejected" ? outcome.reason : lockLostError;
    throw new RequestError("leaseNotFound", "unknown", { message, cause });
  }
  if (outcome.status === "rejected") throw outcome.reason;
  return outcome.value;
}

/**
 * Returns an error if the lock was lost, or else null. Reads the lock's key to find out, because
 * the lease's abort signal fires only some time after the key is deleted.
 */
async function checkLockLost(
  { reads }: ClientDependencies,
  { key, token, lease }: Holder,
): Promise<Error | null> {
  const { signal } = lease;
  try {
    const [found] = (await reads.list(key, { keysOnly: true, signal })).kvs;
    return found?.createRevision === token && found.lease === lease.id ? null : keyLostError(key);
  } catch {
    // The read failed, so count the lock as lost only if its lease has ended.
    return lease.signal.aborted ? (signal.reason as Error) : null;
  }
}
