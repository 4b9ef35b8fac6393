/*
 * A transaction is encoded as one flat array, so the protocol's depth limit does not limit nesting.
 * Its items, called steps, are the arrays shown below. A `txn` step is followed by its compares,
 * its `success` operations and its `failure` operations. A nested transaction's steps are inlined.
 *
 *   compare      [target, result, key, rangeEnd, operand]
 *   put          [PUT, key, value, lease or null, ignoreValue, ignoreLease, prevKv]
 *   increment    [INCREMENT, key, increment, lease or null]
 *   range        [RANGE, ...the twelve fields of a `RangeSelection`]
 *   deleteRange  [DELETE_RANGE, key, rangeEnd, prevKv]
 *   txn          [TXN, compare.length, success.length, failure.length]
 */
import { transactionDepth, transactionFrameValues } from "../limit-table.ts";
import type {
  Compare,
  Operation,
  OperationAnswer,
  Transaction,
  TransactionAnswer,
} from "../store.ts";
import { COMPARE_RESULTS, incrementOperation, rangeOperation } from "../store.ts";
import { asBoolean, asBytes, asInteger, asSignedInteger, badField, orNull } from "./checks.ts";
import type { Fields } from "./schema.ts";
import { unpackFields } from "./body-reader.ts";
import { packView } from "./body-writer.ts";
import { asUncheckedArray } from "./checks.ts";
import {
  asKeyRange,
  asLeaseIdOrNull,
  asRecord,
  asRecords,
  enumFromIndex,
  recordFields,
  decodeSelectionAt,
  selectionFields,
  tooFewStepsError,
} from "./records.ts";

const PUT = 0;
const RANGE = 1;
const DELETE_RANGE = 2;
const TXN = 3;
/** Not a longer PUT, which release 0.8 would apply as a put of nothing. */
const INCREMENT = 4;
const COMPARE_TARGETS = ["version", "create", "mod", "value", "lease"] as const;
const asCompareTarget = enumFromIndex(COMPARE_TARGETS);
const asCompareResult = enumFromIndex(COMPARE_RESULTS);
/**
 * The deepest nesting that the decoder accepts. A deeper transaction would exceed the limit on
 * operations anyway.
 */
export const NESTED_MAX: number = transactionDepth.value + 2;

/** The steps of `transaction`, the outermost `txn` first. */
export function transactionFields(transaction: Transaction): unknown[][] {
  const steps: unknown[][] = [];
  addTransaction(steps, transaction);
  return steps;
}

function addTransaction(steps: unknown[][], { compare, success, failure }: Transaction): void {
  steps.push([TXN, compare.length, success.length, failure.length]);
  for (const { target, result, key, rangeEnd, operand } of compare) {
    steps.push([
      COMPARE_TARGETS.indexOf(target),
      COMPARE_RESULTS.indexOf(result),
      key,
      rangeEnd,
      operand,
    ]);
  }
  for (const operation of success) addOperation(steps, operation);
  for (const operation of failure) addOperation(steps, operation);
}

function addOperation(steps: unknown[][], operation: Operation): void {
  switch (operation.kind) {
    case "put": {
      const { key, value, lease, ignoreValue, ignoreLease, prevKv } = operation;
      if ("increment" in operation) steps.push([INCREMENT, key, operation.increment, lease]);
      else steps.push([PUT, key, value, lease, ignoreValue, ignoreLease, prevKv]);
      break;
    }
    case "range":
      steps.push([RANGE, ...selectionFields(operation)]);
      break;
    case "deleteRange":
      steps.push([DELETE_RANGE, operation.key, operation.rangeEnd, operation.prevKv]);
      break;
    case "txn":
      addTransaction(steps, operation);
      break;
  }
}

/** A cursor over the steps. */
class StepReader {
  readonly field: string;
  readonly #steps: Fields;
  #next = 0;

  constructor(value: unknown, field: string) {
    this.#steps = asUncheckedArray(value, field);
    this.field = field;
  }

  take(): Fields {
    if (this.#next >= this.#steps.length) throw tooFewStepsError(this.field);
    const step = asUncheckedArray(this.#steps[this.#next], this.field);
    this.#next += 1;
    return step;
  }

  /**
   * Calls `read` `count` times. A huge `count` is harmless, because `read` throws once the steps
   * run out.
   */
  repeat<T>(count: unknown, read: () => T): T[] {
    const results: T[] = [];
    for (let left = asInteger(count, this.field); left > 0; left--) results.push(read());
    return results;
  }

  requireAllConsumed(): void {
    if (this.#next < this.#steps.length) throw badField(this.field, "one transaction");
  }
}

export function asTransaction(value: unknown, field: string): Transaction {
  const steps = new StepReader(value, field);
  const transaction = readTransaction(steps, steps.take(), 0);
  steps.requireAllConsumed();
  return transaction;
}

function readTransaction(steps: StepReader, fields: Fields, depth: number): Transaction {
  if (fields[0] !== TXN || depth > NESTED_MAX) throw badField(steps.field, "a transaction");
  const readNextOperation = (): Operation => readOperation(steps, depth);
  return {
    compare: steps.repeat(fields[1], () => readCompare(steps)),
    success: steps.repeat(fields[2], readNextOperation),
    failure: steps.repeat(fields[3], readNextOperation),
  };
}

function readCompare(steps: StepReader): Compare {
  const { field } = steps;
  const fields = steps.take();
  const target = asCompareTarget(fields[0], `${field}.target`);
  const result = asCompareResult(fields[1], `${field}.result`);
  const { key, rangeEnd } = asKeyRange(fields[2], fields[3], field);
  const operand = fields[4];
  const operandField = `${field}.operand`;
  if (target === "value") {
    return { key, rangeEnd, result, target, operand: asBytes(operand, operandField) };
  }
  if (target === "lease") {
    return { key, rangeEnd, result, target, operand: asLeaseIdOrNull(operand, operandField) };
  }
  return { key, rangeEnd, result, target, operand: asInteger(operand, operandField) };
}

function readOperation(steps: StepReader, depth: number): Operation {
  const { field } = steps;
  const fields = steps.take();
  switch (fields[0]) {
    case PUT:
      return {
        kind: "put",
        key: asBytes(fields[1], `${field}.key`),
        value: asBytes(fields[2], `${field}.value`),
        lease: asLeaseIdOrNull(fields[3], `${field}.lease`),
        ignoreValue: asBoolean(fields[4], `${field}.ignoreValue`),
        ignoreLease: asBoolean(fields[5], `${field}.ignoreLease`),
        prevKv: asBoolean(fields[6], `${field}.prevKv`),
      };
    case INCREMENT:
      return incrementOperation(
        asBytes(fields[1], `${field}.key`),
        asSignedInteger(fields[2], `${field}.increment`),
        asLeaseIdOrNull(fields[3], `${field}.lease`),
      );
    case RANGE:
      return rangeOperation(decodeSelectionAt(fields, 1, field));
    case DELETE_RANGE: {
      const prevKv = asBoolean(fields[3], `${field}.prevKv`);
      const { key, rangeEnd } = asKeyRange(fields[1], fields[2], field);
      return { kind: "deleteRange", key, rangeEnd, prevKv };
    }
    case TXN:
      return { kind: "txn", ...readTransaction(steps, fields, depth + 1) };
    default:
      throw badField(field, "made of known operations");
  }
}

/**
 * Encodes a transaction's responses as one flat array of steps, like the transaction itself. The
 * steps are:
 * - put: [PUT, prevKv or null]
 * - range: [RANGE, kvs, count, more]
 * - deleteRange: [DELETE_RANGE, deleted, prevKvs]
 * - txn: [TXN, succeeded, responses.length], followed by the steps of those responses
 */
export function transactionAnswerToSteps(answer: TransactionAnswer): unknown[][] {
  const steps: unknown[][] = [];
  addAnswer(steps, answer);
  return steps;
}

function addAnswer(steps: unknown[][], { succeeded, responses }: TransactionAnswer): void {
  steps.push([TXN, succeeded, responses.length]);
  for (const response of responses) {
    switch (response.kind) {
      case "put":
        steps.push([PUT, response.prevKv === null ? null : recordFields(response.prevKv)]);
        break;
      case "range":
        steps.push([RANGE, response.kvs.map(recordFields), response.count, response.more]);
        break;
      case "deleteRange":
        steps.push([DELETE_RANGE, response.deleted, response.prevKvs.map(recordFields)]);
        break;
      case "txn":
        addAnswer(steps, response);
        break;
    }
  }
}

export function asTransactionAnswer(value: unknown, field: string): TransactionAnswer {
  const steps = new StepReader(value, field);
  const answer = readAnswer(steps, steps.take(), 0);
  steps.requireAllConsumed();
  return answer;
}

function readAnswer(steps: StepReader, fields: Fields, depth: number): TransactionAnswer {
  if (fields[0] !== TXN || depth > NESTED_MAX) {
    throw badField(steps.field, "a transaction's response");
  }
  return {
    succeeded: asBoolean(fields[1], `${steps.field}.succeeded`),
    responses: steps.repeat(fields[2], () => readResponse(steps, depth)),
  };
}

function readResponse(steps: StepReader, depth: number): OperationAnswer {
  const { field } = steps;
  const fields = steps.take();
  switch (fields[0]) {
    case PUT:
      return { kind: "put", prevKv: orNull(asRecord)(fields[1], `${field}.prevKv`) };
    case RANGE:
      return {
        kind: "range",
        kvs: asRecords(fields[1], `${field}.kvs`),
        count: asInteger(fields[2], `${field}.count`),
        more: asBoolean(fields[3], `${field}.more`),
      };
    case DELETE_RANGE:
      return {
        kind: "deleteRange",
        deleted: asInteger(fields[1], `${field}.deleted`),
        prevKvs: asRecords(fields[2], `${field}.prevKvs`),
      };
    case TXN:
      return { kind: "txn", ...readAnswer(steps, fields, depth + 1) };
    default:
      throw badField(field, "made of known responses");
  }
}

/**
 * Encodes `transaction` as MessagePack, for a log entry. The result is a view of a reused buffer,
 * so copy it to keep it.
 */
export function encodeTransaction(transaction: Transaction): Uint8Array {
  return packView(transactionFields(transaction));
}

/** @throws DecodeError if `data` is not an encoded transaction. */
export function decodeTransaction(data: Uint8Array): Transaction {
  return asTransaction(unpackFields(data, transactionFrameValues.value), "transaction");
}
