/*
 * The steps of a transaction. They are exported as `op`: `op.put("a", "1")`. Each checks and copies what it
 * is given, and throws a RequestError `invalid` or `tooLarge`.
 */
import type { KeyRange } from "../../protocol/store.ts";
import { type ByteSource, keyArgument, valueArgument } from "../byte-argument.ts";
import { invalidArgument } from "../invalid-argument.ts";
import { PassedOptions } from "../options-argument.ts";
import { type Keys, keysArgument } from "./keys.ts";
import { leaseArgument, type LeaseReference } from "./lease-argument.ts";
import { SELECT_OPTIONS, type SelectOptions, selectionArgument } from "./range-options.ts";
import { type StoredRecord, storedRecord } from "./stored-record.ts";
import { Step, type Steps } from "./step.ts";
import {
  type Branches,
  outcomeOf,
  transactionArgument,
  type TransactionOutcome,
} from "./transaction.ts";

/** What a put keeps of the key, and adds to it. */
export interface PutChoices {
  /** The key is deleted when this lease ends. Default: it stays until it is deleted. */
  readonly lease?: LeaseReference | null;
  /** The key keeps the lease that it has. */
  readonly ignoreLease?: boolean;
  /** The key keeps the value that it has: pass an empty one. */
  readonly ignoreValue?: boolean;
  /** Whether the answer has what the key held before. */
  readonly prevKv?: boolean;
}

export interface DeleteChoices {
  /** Whether the answer has what was deleted. */
  readonly prevKv?: boolean;
}

export interface PutAnswer {
  readonly kind: "put";
  /** What the key held before, where that was asked for; null: nothing. */
  readonly prevKv: StoredRecord | null;
}

export interface ListAnswer {
  readonly kind: "range";
  readonly kvs: readonly StoredRecord[];
  /** How many keys there are, whatever the limit and the filters leave of them. */
  readonly count: number;
  /** Whether the limit left out records. */
  readonly more: boolean;
}

export interface DeleteAnswer {
  readonly kind: "deleteRange";
  readonly deleted: number;
  /** What was deleted, where that was asked for, in the order of the keys. */
  readonly prevKvs: readonly StoredRecord[];
}

export const PUT_CHOICES: readonly string[] = ["lease", "ignoreLease", "ignoreValue", "prevKv"];

/** Sets a key. */
export function put(key: ByteSource, value: ByteSource, options: PutChoices = {}): Step<PutAnswer> {
  return putStep(keyArgument(key), valueArgument(value), new PassedOptions(options, PUT_CHOICES));
}

/** As {@link put}, of what is checked already. */
export function putStep(
  key: Uint8Array,
  value: Uint8Array,
  passed: PassedOptions,
): Step<PutAnswer> {
  const lease = passed.get("lease");
  const operation = {
    kind: "put",
    key,
    value,
    lease: lease === null ? null : leaseArgument("lease", lease),
    ignoreValue: passed.flag("ignoreValue", false),
    ignoreLease: passed.flag("ignoreLease", false),
    prevKv: passed.flag("prevKv", false),
  } as const;
  if (operation.ignoreValue && value.byteLength > 0) {
    throw invalidArgument(
      "value",
      value,
      "an empty one, as ignoreValue keeps the one that there is",
    );
  }
  if (operation.ignoreLease && lease !== null) {
    throw invalidArgument("lease", lease, "none, as ignoreLease keeps the one that there is");
  }
  return new Step(operation, (answer) =>
    answer.kind === "put"
      ? { kind: "put", prevKv: answer.prevKv === null ? null : storedRecord(answer.prevKv) }
      : null,
  );
}

/** Reads keys, with what the steps before it changed. */
export function list(keys: Keys, options: SelectOptions = {}): Step<ListAnswer> {
  const passed = new PassedOptions(options, SELECT_OPTIONS);
  const selection = selectionArgument(keysArgument(keys), passed);
  return new Step({ kind: "range", ...selection }, (answer) =>
    answer.kind === "range" ? { ...answer, kvs: answer.kvs.map(storedRecord) } : null,
  );
}

/** Removes keys. */
export function deleteRange(keys: Keys, options: DeleteChoices = {}): Step<DeleteAnswer> {
  return deleteStep(keysArgument(keys), new PassedOptions(options, ["prevKv"]));
}

/** As {@link deleteRange}, of what is checked already. */
export function deleteStep(range: KeyRange, passed: PassedOptions): Step<DeleteAnswer> {
  const prevKv = passed.flag("prevKv", false);
  return new Step({ kind: "deleteRange", ...range, prevKv }, (answer) =>
    answer.kind === "deleteRange" ? { ...answer, prevKvs: answer.prevKvs.map(storedRecord) } : null,
  );
}

/** A transaction within the transaction. Its conditions, too, see the store as it was before both. */
export function txn<const Success extends Steps, const Failure extends Steps>(
  branches: Branches<Success, Failure>,
): Step<{ readonly kind: "txn" } & TransactionOutcome<Success, Failure>> {
  const own = { ...branches };
  return new Step({ kind: "txn", ...transactionArgument(own) }, (answer) => {
    const outcome = answer.kind === "txn" ? outcomeOf(own, answer) : null;
    return outcome === null ? null : { kind: "txn", ...outcome };
  });
}
