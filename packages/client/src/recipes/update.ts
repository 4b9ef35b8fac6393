import type { PassedOptions } from "../arguments/options-argument.ts";
import type { ClientDependencies } from "../locks/holder.ts";
import { compare } from "../store/compare.ts";
import { toRequestOptions } from "../store/call-scope.ts";
import { put } from "../store/operations.ts";
import { type StoredRecord, storedRecord } from "../values/stored-record.ts";
import { InvalidValueError } from "./decoder.ts";
import type { BaseState, Turn } from "./key-queue.ts";
import { Conflict, RetriedCall } from "./retried-call.ts";
import { type Expiry, expiryOptions } from "../store/ttl-options.ts";
import { uncommittedRecord } from "./transact.ts";

/**
 * Takes the key's current record, and computes the bytes to store and the call's result. The
 * function must use only the record's key and value, because a record that is not yet committed has
 * no revisions.
 */
type ComputeNewValue<Result> = (
  found: StoredRecord | null,
) => Promise<{ readonly value: Uint8Array; readonly result: Result }>;

interface UpdateContext<Result> {
  readonly deps: ClientDependencies;
  readonly call: RetriedCall;
  readonly key: Uint8Array;
  readonly change: ComputeNewValue<Result>;
  /** The TTL or lease for the new value. If null, the key keeps its own, or is created without. */
  readonly expiry: Expiry | null;
}

/**
 * Atomically reads, changes and writes one key, retrying on a conflict. This client's updates of
 * the same key take turns. As soon as an update has sent its write, it hands the new value to the
 * next update as that update's `baseState`. So the next update need not wait for the commit.
 */
export function update<Result>(
  deps: ClientDependencies,
  key: Uint8Array,
  change: ComputeNewValue<Result>,
  { passed, keepsLease }: { readonly passed: PassedOptions; readonly keepsLease: boolean },
): Promise<Result> {
  const given = expiryOptions(passed);
  const expiry = keepsLease && !given.ignoreLease ? null : given;
  const call = new RetriedCall(deps.calls, passed);
  return call.run(key, (turn) => runOnce({ deps, call, key, change, expiry }, turn));
}

async function runOnce<Result>(
  context: UpdateContext<Result>,
  turn: Turn | null,
): Promise<{ readonly result: Result } | Conflict> {
  const { deps, call, key, change } = context;
  const baseState: BaseState = turn?.baseState ?? {
    found: (await deps.reads.list(key, toRequestOptions(call.remainingLimits()))).kvs[0] ?? null,
    pendingCommit: null,
  };
  if (baseState !== turn?.baseState) call.recordReply();
  // The record may come from the previous update. If that update used another namespace (key
  // prefix), the record's key is relative to that prefix. So replace it with this call's `key`.
  const currentRecord = baseState.found === null ? null : storedRecord({ ...baseState.found, key });
  let changeResult: Awaited<ReturnType<ComputeNewValue<Result>>>;
  try {
    changeResult = await call.runCallback(() => change(currentRecord));
  } catch (error) {
    // An InvalidValueError names the value's revision, which an uncommitted value lacks. Retry, so
    // that the key is read from the store.
    const isUncommitted = baseState.pendingCommit !== null;
    if (isUncommitted && error instanceof InvalidValueError) return new Conflict("conflict", key);
    turn?.handOver(baseState);
    // Throw only if the value that caused the error was really committed. Otherwise retry.
    if (baseState.pendingCommit === null || (await call.wait(baseState.pendingCommit))) throw error;
    return new Conflict("conflict", key);
  }
  const { value, result } = changeResult;
  const pendingCommit = Promise.withResolvers<boolean>();
  const nextBaseState = {
    found: uncommittedRecord(key, { value, lease: null }),
    pendingCommit: pendingCommit.promise,
  };
  let succeeded = false;
  try {
    succeeded = await commit(context, baseState, value, () => turn?.handOver(nextBaseState));
    return succeeded ? { result } : new Conflict("conflict", key);
  } finally {
    pendingCommit.resolve(succeeded);
  }
}

/**
 * Writes `value` if the key is unchanged. Calls `onSent` once the write has been sent, which lets
 * the next queued update of the key proceed.
 */
async function commit(
  { deps: { writes }, call, key, expiry }: UpdateContext<unknown>,
  { found, pendingCommit }: BaseState,
  value: Uint8Array,
  onSent: () => void,
): Promise<boolean> {
  // An uncommitted base value has no revision yet, so compare the value. That suffices, because
  // `change` saw only the value.
  const unchangedCondition =
    found === null || pendingCommit === null
      ? compare(key, "mod", "=", found?.modRevision ?? 0)
      : compare(key, "value", "=", found.value);
  // The signal aborts if the cluster was restored or recovered. The revision in the condition could
  // then refer to another value.
  call.signal.throwIfAborted();
  const putOperation = put(key, value, expiry ?? { keepTtl: found !== null });
  const txnPromise = writes.txn(
    { compare: [unchangedCondition], success: [putOperation] },
    toRequestOptions(call.remainingLimits()),
  );
  onSent();
  return (await txnPromise).succeeded;
}
