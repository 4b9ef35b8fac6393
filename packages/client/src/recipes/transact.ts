/*
 * Optimistic concurrency control. The function reads from one revision, and its writes commit on
 * the condition that everything it read is unchanged. The transaction therefore takes effect as if
 * it had run entirely at its commit, or at its snapshot if it wrote nothing.
 */
import { invalidArgument } from "../arguments/invalid-argument.ts";
import { LIMIT_OPTIONS } from "../arguments/known-options.ts";
import { optionsOf } from "../store/limits-left.ts";
import { PassedOptions } from "../arguments/options-argument.ts";
import { RequestError } from "../runtime/request-error.ts";
import type { LockParts } from "../locks/holder.ts";
import { CallScope } from "../store/call-scope.ts";
import type { TransactOptions, Tx } from "./transact-options.ts";
import { TxAttempt } from "./tx-attempt.ts";

export const TRANSACT_OPTIONS: readonly string[] = [...LIMIT_OPTIONS, "maxAttempts"];

const PAUSE_MIN_MS = 4;
const PAUSE_MAX_MS = 500;
/** No attempt is meant to run in this last part of the timeout: a commit that times out is `unknown`. */
const RESERVE_FRACTION = 0.1;

export async function transact<Result>(
  parts: LockParts,
  run: (tx: Tx) => Result | Promise<Result>,
  options: TransactOptions,
): Promise<Result> {
  if (typeof run !== "function") throw invalidArgument("transaction", run, "a function of tx");
  const { stack, random } = parts.calls.context.platform;
  const passed = new PassedOptions(options, TRANSACT_OPTIONS);
  const maxAttempts = passed.count("maxAttempts", 1) ?? Infinity;
  const limits = parts.calls.limitsOf(passed);
  const lastStartMs = stack.nowMs() + limits.timeoutMs * (1 - RESERVE_FRACTION);
  const scope = new CallScope(parts.calls, limits, "the transaction");
  let shortestMs = Infinity;
  let conflicted: TxAttempt | null = null;
  try {
    for (let attempt = 1; ; attempt++) {
      const startMs = stack.nowMs();
      const tx = new TxAttempt(parts.reads, scope, attempt);
      const done = await runOnce(parts, scope, tx, run);
      if (done !== null) return done.result;
      conflicted = tx;
      const pauseMs = random() * Math.min(PAUSE_MAX_MS, PAUSE_MIN_MS * 2 ** attempt);
      if (attempt >= maxAttempts) throw gaveUpError(tx, "maxAttempts");
      shortestMs = Math.min(shortestMs, stack.nowMs() - startMs);
      // The first attempt alone is no measure: it may have waited for a connection or a leader.
      const neededMs = attempt === 1 ? 0 : shortestMs;
      if (stack.nowMs() + pauseMs + neededMs > lastStartMs) throw gaveUpError(tx, "timeoutMs");
      await scope.sleep(pauseMs);
    }
  } catch (error) {
    // The last attempt had only the time that the conflicts had left.
    if (conflicted === null || stack.nowMs() < lastStartMs || !isOutOfTime(error)) throw error;
    throw gaveUpError(conflicted, "timeoutMs", { cause: error });
  } finally {
    scope.release();
  }
}

/** Null only if the attempt certainly had no effect, and another may succeed. */
async function runOnce<Result>(
  { writes }: LockParts,
  scope: CallScope,
  tx: TxAttempt,
  run: (tx: Tx) => Result | Promise<Result>,
): Promise<{ readonly result: Result } | null> {
  let result: Result;
  try {
    result = await scope.race(() => run(tx));
  } catch (error) {
    if (tx.isCompacted && !scope.signal.aborted) return null;
    throw error;
  } finally {
    tx.end();
  }
  if (tx.isCompacted) return null;
  const ttlsMs = tx.prepare();
  if (ttlsMs === null) return { result };
  const { succeeded } = await writes.ttlLeases.write(ttlsMs, scope.left(), (leaseOf, limits) => {
    // In a new history, the same revisions stand for other values.
    scope.signal.throwIfAborted();
    return writes.txn(tx.branches(leaseOf), optionsOf(limits));
  });
  return succeeded ? { result } : null;
}

function isOutOfTime(error: unknown): boolean {
  if (!(error instanceof RequestError) || error.outcome !== "notApplied") return false;
  return error.code === "timeout" || error.code === "unreachable";
}

function gaveUpError(
  tx: TxAttempt,
  limit: "maxAttempts" | "timeoutMs",
  details: { readonly cause?: unknown } = {},
): RequestError {
  const why = tx.isCompacted
    ? "the revision that it read was compacted"
    : `other writes changed what it read (${tx.describeReads()})`;
  const attempts = tx.attempt === 1 ? "1 attempt" : `${tx.attempt} attempts`;
  const message = `the transaction gave up after ${attempts}, because ${why}: raise ${limit}, or make it shorter`;
  return new RequestError(tx.isCompacted ? "compacted" : "conflict", "notApplied", {
    ...details,
    message,
  });
}
