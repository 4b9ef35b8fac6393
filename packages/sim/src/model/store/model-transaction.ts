import type { Compare, IncrementOperation, LogIndex, Operation, Transaction } from "@quorate/wire";
import { isTtlLeaseId } from "@quorate/wire";
import { validateTransaction } from "./model-checks.ts";
import type { ModelSelection } from "./model-range.ts";
import { applySelection } from "./model-range.ts";
import type { ByteText, ModelRecord, ModelStore } from "./model-store.ts";
import { isKeyInRange, toByteText } from "./model-store.ts";
import type { ModelRefusal } from "./model-refusal.ts";
import { refusal } from "./model-refusal.ts";

/** The reply that the reference model of the store gives to a transaction. */
export interface ModelTransactionAnswer {
  readonly succeeded: boolean;
  readonly responses: readonly (
    | { readonly kind: "put"; readonly prevKv: ModelRecord | null }
    | {
        readonly kind: "deleteRange";
        readonly deleted: number;
        readonly prevKvs: readonly ModelRecord[];
      }
    | ({ readonly kind: "range" } & ModelSelection)
    | ({ readonly kind: "txn" } & ModelTransactionAnswer)
  )[];
}

/** The state that a transaction depends on, other than keys. */
export interface TransactionContext {
  readonly compactRevision: number;
  readonly operationsMax?: number;
  readonly allowsIncrements: boolean;
  readonly incrementsAddTtl: boolean;
  isLeaseAlive(lease: string): boolean;
  isExpiryTime(lease: string): boolean;
}

/** An operation other than a nested transaction. */
type Step = Exclude<Operation, { kind: "txn" }>;

/** Executes a transaction as one revision, or returns why it is refused as a whole. */
export function transact(
  store: ModelStore,
  index: LogIndex,
  transaction: Transaction,
  context: TransactionContext,
): ModelTransactionAnswer | ModelRefusal {
  const validationRefusal = validateTransaction(transaction, context.operationsMax);
  if (validationRefusal !== null) return validationRefusal;
  if (!context.allowsIncrements && stepsOf(transaction).some((step) => "increment" in step)) {
    return refusal("notUpgraded");
  }
  const { revision } = store;
  const steps = stepsToExecute(store, revision, transaction);
  const refusals = [
    ...steps.map((step) =>
      "increment" in step && sumOf(store, step) === null ? refusal("invalid") : null,
    ),
    ...steps.map((step, at) => checkPut(store, step, steps.slice(0, at), context)),
    ...steps.map((step) => checkRange(revision, step, context)),
  ];
  const firstRefusal = refusals.find((one) => one !== null);
  return firstRefusal ?? run(store, { index, revision: revision + 1 }, transaction, context);
}

/**
 * Evaluates the compares, and returns the branch to execute. Every compare, even in a nested
 * transaction, sees the store as it was before the outermost transaction.
 */
export function selectBranch(
  store: ModelStore,
  revisionBefore: number,
  { compare, success, failure }: Transaction,
): { readonly succeeded: boolean; readonly branch: readonly Operation[] } {
  const succeeded = compare.every((one) => evaluateCompare(store, revisionBefore, one));
  return { succeeded, branch: succeeded ? success : failure };
}

function stepsToExecute(
  store: ModelStore,
  revisionBefore: number,
  transaction: Transaction,
): Step[] {
  const { branch } = selectBranch(store, revisionBefore, transaction);
  return branch.flatMap((step) =>
    step.kind === "txn" ? stepsToExecute(store, revisionBefore, step) : [step],
  );
}

/** The steps of both branches, at every depth. */
function stepsOf({ success, failure }: Transaction): Step[] {
  return [...success, ...failure].flatMap((step) => (step.kind === "txn" ? stepsOf(step) : [step]));
}

/** The key's value after the increment. Null if the increment is refused. */
function sumOf(store: ModelStore, { key, increment }: IncrementOperation): ByteText | null {
  const value = store.find(toByteText(key))?.value ?? "0";
  if (!/^(?:0|-?[1-9]\d*)$/u.test(value)) return null;
  const sum = BigInt(value) + BigInt(increment);
  const fits = [BigInt(value), sum].every((number) => -(2n ** 53n) < number && number < 2n ** 53n);
  return fits ? String(sum) : null;
}

/** Whether an increment ignores its own lease. */
function keepsLease(
  before: ModelRecord | null,
  { lease }: IncrementOperation,
  context: TransactionContext,
): boolean {
  if (before === null) return false;
  if (before.lease !== null || lease === null) return true;
  return !context.isExpiryTime(lease) && !(context.incrementsAddTtl && isTtlLeaseId(lease));
}

function checkPut(
  store: ModelStore,
  step: Step,
  earlierSteps: readonly Step[],
  context: TransactionContext,
): ModelRefusal | null {
  if (step.kind !== "put") return null;
  const key = toByteText(step.key);
  if ("increment" in step && keepsLease(store.find(key), step, context)) return null;
  const needsExistingKey = step.ignoreValue || step.ignoreLease;
  // An earlier step may have deleted the key. Validation normally rejects a put and a delete of the
  // same key, but not if the delete's range is open-ended.
  const wasDeleted = earlierSteps.some(
    (one) => one.kind === "deleteRange" && isKeyInRange(one, key),
  );
  if (needsExistingKey && (wasDeleted || store.find(key) === null)) return refusal("keyNotFound");
  if (step.lease === null || context.isExpiryTime(step.lease)) return null;
  return context.isLeaseAlive(step.lease) ? null : refusal("leaseNotFound");
}

function checkRange(
  currentRevision: number,
  step: Step,
  { compactRevision }: TransactionContext,
): ModelRefusal | null {
  if (step.kind !== "range" || step.revision === 0) return null;
  if (step.revision > currentRevision) {
    return refusal("futureRevision", `not yet at ${step.revision}`);
  }
  return step.revision < compactRevision ? refusal("compacted") : null;
}

function run(
  store: ModelStore,
  writePosition: { readonly index: LogIndex; readonly revision: number },
  transaction: Transaction,
  context: TransactionContext,
): ModelTransactionAnswer {
  const { succeeded, branch } = selectBranch(store, writePosition.revision - 1, transaction);
  const responses = branch.map((step): ModelTransactionAnswer["responses"][number] => {
    switch (step.kind) {
      case "txn":
        return { kind: "txn", ...run(store, writePosition, step, context) };
      case "put": {
        const key = toByteText(step.key);
        const before = store.find(key);
        store.put(writePosition.index, writePosition.revision, {
          key,
          ...written(store, step, context),
        });
        return { kind: "put", prevKv: step.prevKv ? before : null };
      }
      case "deleteRange": {
        const found = store.findAll(step);
        for (const { key } of found) store.delete(writePosition.index, writePosition.revision, key);
        return { kind: "deleteRange", deleted: found.length, prevKvs: step.prevKv ? found : [] };
      }
      case "range": {
        const records = store.findAll(step, step.revision === 0 ? store.revision : step.revision);
        return { kind: "range", ...applySelection(records, step) };
      }
    }
  });
  return { succeeded, responses };
}

/** The value and the lease that a put leaves its key with. */
function written(
  store: ModelStore,
  step: Extract<Step, { kind: "put" }>,
  context: TransactionContext,
): Pick<ModelRecord, "value" | "lease"> {
  const before = store.find(toByteText(step.key));
  if ("increment" in step) {
    const lease = keepsLease(before, step, context) ? (before?.lease ?? null) : step.lease;
    return { value: sumOf(store, step) ?? "", lease };
  }
  return {
    value: step.ignoreValue ? (before?.value ?? "") : toByteText(step.value),
    lease: step.ignoreLease ? (before?.lease ?? null) : step.lease,
  };
}

function evaluateCompare(store: ModelStore, revision: number, compare: Compare): boolean {
  const found = store.findAll(compare, revision);
  if (found.length > 0) return found.every((record) => matches(record, compare));
  const key = toByteText(compare.key);
  const missing = { value: "", createRevision: 0, modRevision: 0, version: 0, lease: null };
  return compare.target !== "value" && matches({ key, ...missing }, compare);
}

function matches(record: ModelRecord, compare: Compare): boolean {
  const [found, operand] = operandsOf(record, compare);
  switch (compare.result) {
    case "equal":
      return found === operand;
    case "notEqual":
      return found !== operand;
    case "greater":
      return found > operand;
    case "less":
      return found < operand;
  }
}

function operandsOf(
  record: ModelRecord,
  compare: Compare,
): [number, number] | [ByteText, ByteText] | [bigint, bigint] {
  switch (compare.target) {
    case "version":
      return [record.version, compare.operand];
    case "create":
      return [record.createRevision, compare.operand];
    case "mod":
      return [record.modRevision, compare.operand];
    case "value":
      return [record.value, toByteText(compare.operand)];
    case "lease":
      return [leaseNumber(record.lease), leaseNumber(compare.operand)];
  }
}

/** etcd compares lease ids as signed integers; 0 means no lease. */
function leaseNumber(lease: string | null): bigint {
  return lease === null ? 0n : BigInt.asIntN(64, BigInt(`0x${lease}`));
}
