import type { KeyRange, Operation, Transaction } from "@quorate/wire";
import type { ModelRefusal } from "./model-refusal.ts";
import { refusal } from "./model-refusal.ts";
import type { ByteText } from "./model-store.ts";
import { isKeyInRange, toByteText } from "./model-store.ts";

const OPERATIONS_MAX = 128;
const DEPTH_MAX = 128;
/**
 * Replaces `OPERATIONS_MAX` as the limit on a transaction's operations in data format 8 and later.
 */
export const LARGE_TXN_OPERATIONS_MAX = 10_000;
const KEY_MAX_BYTES = 4096;

/** Validates a transaction independently of the store's contents. Null if it is valid. */
export function validateTransaction(
  transaction: Transaction,
  operationsMax: number = OPERATIONS_MAX,
): ModelRefusal | null {
  const { success, failure } = transaction;
  const hasNoDuplicateKeys = changesOf(success) !== null && changesOf(failure) !== null;
  return (
    checkStructure(transaction, operationsMax, DEPTH_MAX) ??
    (hasNoDuplicateKeys ? null : refusal("duplicateKey"))
  );
}

function checkStructure(
  { compare, success, failure }: Transaction,
  operationsLeft: number,
  levelsLeft: number,
): ModelRefusal | null {
  const operationCount = Math.max(compare.length, success.length, failure.length);
  if (operationCount > (levelsLeft > 0 ? operationsLeft : 0)) return refusal("tooManyOperations");
  const refusals = [...success, ...failure].map((step) =>
    step.kind === "txn"
      ? checkStructure(step, operationsLeft - operationCount, levelsLeft - 1)
      : checkStep(step),
  );
  return [...compare.map(checkKey), ...refusals].find((result) => result !== null) ?? null;
}

function checkKey({ key }: Pick<KeyRange, "key">): ModelRefusal | null {
  if (key.length === 0) return refusal("invalid", "key is not provided");
  return key.length > KEY_MAX_BYTES ? refusal("tooLarge") : null;
}

function checkStep(step: Exclude<Operation, { kind: "txn" }>): ModelRefusal | null {
  const keyRefusal = checkKey(step);
  if (keyRefusal !== null || step.kind !== "put") return keyRefusal;
  if (step.ignoreValue && step.value.length > 0) return refusal("invalid", "value is provided");
  return step.ignoreLease && step.lease !== null ? refusal("invalid", "lease is provided") : null;
}

interface Changes {
  readonly puts: ReadonlySet<ByteText>;
  readonly deletes: readonly KeyRange[];
}

/**
 * The keys that `steps` may put and the ranges that they may delete. Null if a key is put twice, or
 * put and deleted.
 */
function changesOf(steps: readonly Operation[]): Changes | null {
  const puts = new Set<ByteText>();
  const deletes: KeyRange[] = steps.filter((step) => step.kind === "deleteRange");
  /**
   * Adds the keys to `puts`. Returns false if any of them is already put or deleted by another
   * step.
   */
  const tryAddPuts = (keys: ReadonlySet<ByteText>): boolean => {
    const isValid = [...keys].every(
      (key) => !puts.has(key) && !deletes.some((range) => deleteConflictsWithPut(range, key)),
    );
    for (const key of keys) puts.add(key);
    return isValid;
  };
  for (const step of steps) {
    if (step.kind !== "txn") continue;
    const success = changesOf(step.success);
    const failure = changesOf(step.failure);
    if (success === null || failure === null) return null;
    // Only one of the two branches runs, so both may put the same key.
    if (!tryAddPuts(new Set([...success.puts, ...failure.puts]))) return null;
    // As in etcd, the deletes of a nested transaction conflict with the puts of later nested
    // transactions, but not of earlier ones. Direct puts are checked last, against all deletes.
    deletes.push(...success.deletes, ...failure.deletes);
  }
  const isValid = steps.every(
    (step) => step.kind !== "put" || tryAddPuts(new Set([toByteText(step.key)])),
  );
  return isValid ? { puts, deletes } : null;
}

/**
 * Whether deleting `range` conflicts with putting `key`. As in etcd, an open-ended range never
 * conflicts.
 */
function deleteConflictsWithPut(range: KeyRange, key: ByteText): boolean {
  return toByteText(range.rangeEnd) !== "\0" && isKeyInRange(range, key);
}
