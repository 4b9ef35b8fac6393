/*
 * At level 2, the store uses this estimate to refuse large transactions. The estimate can be too
 * low, because it miscounts sorted and keys-only reads, and ignores the previous values of puts. It
 * can also be too high, because it charges every read for everything the transaction writes. Do not
 * fix it: all members at that version, and every replay of their logs, must refuse exactly the same
 * transactions.
 */
import type { Operation } from "@quorate/wire";
import type { Steps } from "../../ports/work.ts";
import type { Pacer } from "../mvcc/pace.ts";
import type { StoreRefusal } from "../commands/kv-result.ts";
import { LEGACY_LIMITS, noCost, checkCost } from "./transaction-limits.ts";
import type { VersionStore } from "../mvcc/version-store.ts";

/**
 * Estimates a transaction's cost, and returns a refusal if it exceeds the limits.
 * @param start The store's revision, and the number of keys already scanned to evaluate the
 * transaction's comparisons.
 */
export function* checkEstimatedCost(
  store: VersionStore,
  steps: readonly Exclude<Operation, { kind: "txn" }>[],
  start: { readonly revision: number; readonly keys: number },
  pacer: Pacer,
): Steps<StoreRefusal | null> {
  const cost = { ...noCost(), keys: start.keys };
  let writtenBytes = 0;
  for (const step of steps) {
    if (step.kind === "put") writtenBytes += step.key.length + step.value.length;
  }
  for (const step of steps) {
    if (step.kind === "put") continue;
    const isRead = step.kind === "range";
    const hasRecords = isRead ? !step.countOnly : step.prevKv;
    const hasValues = hasRecords && !(isRead && step.keysOnly);
    const revision = isRead && step.revision > 0 ? step.revision : start.revision;
    let recordsLeft = isRead && step.limit > 0 ? step.limit : Infinity;
    if (pacer.shouldYield) yield;
    yield* pacer.visit(step, { revision, sub: Infinity }, (version) => {
      cost.keys += 1;
      if (hasRecords && recordsLeft > 0) {
        recordsLeft -= 1;
        cost.records += 1;
        if (hasValues) cost.recordBytes += store.bytesOf(version);
      }
      if (!isRead) cost.deletedKeys += 1;
      return checkCost(cost, LEGACY_LIMITS) === null;
    });
    if (isRead && hasValues) cost.recordBytes += writtenBytes;
  }
  return checkCost(cost, LEGACY_LIMITS);
}
