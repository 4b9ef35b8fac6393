/*
 * Optimistic concurrency control. The function reads from one revision, and its writes commit on
 * the condition that everything it read is unchanged. The transaction therefore takes effect as if
 * it had run entirely at its commit, or at its snapshot if it wrote nothing.
 */
import { invalidArgument } from "../arguments/invalid-argument.ts";
import { optionsOf } from "../store/limits-left.ts";
import { PassedOptions } from "../arguments/options-argument.ts";
import type { LockParts } from "../locks/holder.ts";
import { type Conflict, RetriedCall, TRANSACT_OPTIONS } from "./retried-call.ts";
import type { TransactOptions, Tx } from "./transact-options.ts";
import { TxAttempt } from "./tx-attempt.ts";

export async function transact<Result>(
  parts: LockParts,
  run: (tx: Tx) => Result | Promise<Result>,
  options: TransactOptions,
): Promise<Result> {
  if (typeof run !== "function") throw invalidArgument("transaction", run, "a function of tx");
  const call = new RetriedCall(parts.calls, new PassedOptions(options, TRANSACT_OPTIONS));
  return await call.run(null, () => runOnce(parts, call, run));
}

async function runOnce<Result>(
  { calls, writes }: LockParts,
  call: RetriedCall,
  run: (tx: Tx) => Result | Promise<Result>,
): Promise<{ readonly result: Result } | Conflict> {
  const tx = new TxAttempt(calls, call);
  let result: Result;
  try {
    result = await call.invoke(() => run(tx));
  } catch (error) {
    if (tx.reads.compacted !== null && !call.signal.aborted) return tx.reads.compacted;
    throw error;
  } finally {
    tx.end();
  }
  if (tx.reads.compacted !== null) return tx.reads.compacted;
  const ttlsMs = tx.prepare();
  if (ttlsMs === null) return { result };
  const commit = await writes.ttlLeases.write(ttlsMs, call.left(), (leaseOf, limits) => {
    // In a new lineage, the same revisions stand for other values.
    call.signal.throwIfAborted();
    return writes.txn(tx.branches(leaseOf), optionsOf(limits)).catch((error: unknown) => {
      throw tx.explained(error);
    });
  });
  return commit.succeeded ? { result } : tx.reads.conflict(commit.responses);
}
