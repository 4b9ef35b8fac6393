/*
 * Validates the requests of etcd's KV service, and translates them into store operations. The
 * checks run in the same order as in etcd.
 */
import type {
  Compare,
  DeleteOperation,
  KeyRange,
  Operation,
  PutOperation,
  RangeSelection,
  Transaction,
} from "@quorate/wire";
import { LIMITS, rangeOperation, withLegalBounds } from "@quorate/wire";
import * as etcd from "@quorate/wire/etcd";
import { hasFilter } from "../../../../kv/mvcc/range-reader.ts";
import { countEncodedValues } from "../../../../kv/transaction/transaction-size.ts";
import { etcdError } from "../../errors.ts";

/** A number greater than any real revision or key version. */
const MAX_REVISION: number = Number.MAX_SAFE_INTEGER;
/**
 * A frame of Quorate's own protocol may hold only a limited number of MessagePack values. This many
 * of them are reserved for the request's fields around the transaction.
 */
const ENVELOPE_VALUE_COUNT = LIMITS.frameValues.value - LIMITS.etcdTransactionValues.value;

/* Indexed by the values of etcd's enums. */
const SORT_ORDERS = ["none", "ascend", "descend"] as const;
const SORT_TARGETS = ["key", "version", "create", "mod", "value"] as const;
const COMPARE_RESULTS = ["equal", "greater", "less", "notEqual"] as const;

function invalidArgumentError(text: string): etcd.EtcdError {
  return etcdError(etcd.Code.invalidArgument, text);
}

function checkKey(key: Uint8Array): void {
  if (key.length === 0) throw invalidArgumentError("key is not provided");
}

/**
 * Replaces a negative minimum revision, which the store does not accept, with 1. Both values are
 * filters that every key passes. The value 0 would mean "no filter", which can change the result:
 * when a filter is set, etcd sorts the keys before it applies the limit.
 */
function normalizeMinRevision(revision: number): number {
  return revision < 0 ? 1 : revision;
}

/**
 * Translates a range request. The store accepts no negative numbers, so they are replaced with
 * equivalents. For example, a negative maximum revision excludes every key, as in etcd.
 */
export function translateRange(request: etcd.RangeRequest): RangeSelection {
  const { key, rangeEnd } = withLegalBounds(request);
  const { keysOnly, countOnly, maxModRevision, maxCreateRevision } = request;
  checkKey(key);
  const sortOrder = SORT_ORDERS[request.sortOrder];
  const sortTarget = SORT_TARGETS[request.sortTarget];
  if (sortOrder === undefined || sortTarget === undefined) {
    throw invalidArgumentError("invalid sort option");
  }
  const excludesAll = maxModRevision < 0 || maxCreateRevision < 0;
  return {
    key,
    rangeEnd,
    revision: Math.max(0, request.revision),
    limit: Math.max(0, request.limit),
    sortOrder,
    sortTarget,
    keysOnly,
    countOnly,
    minModRevision: excludesAll ? MAX_REVISION : normalizeMinRevision(request.minModRevision),
    maxModRevision: Math.max(0, maxModRevision),
    minCreateRevision: normalizeMinRevision(request.minCreateRevision),
    maxCreateRevision: Math.max(0, maxCreateRevision),
  };
}

/**
 * Translates a `RangeStream` request. As in etcd, custom sort orders and revision filters are
 * rejected.
 */
export function translateRangeStream(request: etcd.RangeRequest): RangeSelection {
  const selection = translateRange(request);
  const { sortOrder, sortTarget } = selection;
  if (sortOrder === "descend" || (sortOrder === "ascend" && sortTarget !== "key")) {
    throw unsupportedInStream("custom sort orders");
  }
  if (hasFilter(selection)) throw unsupportedInStream("revision filters");
  return selection;
}

function unsupportedInStream(what: string): etcd.EtcdError {
  return new etcd.EtcdError(etcd.Code.unimplemented, `RangeStream does not support ${what}`);
}

export function translatePut(request: etcd.PutRequest): PutOperation {
  const { key, value, lease, ignoreValue, ignoreLease, prevKv } = request;
  checkKey(key);
  if (ignoreValue && value.length > 0) throw invalidArgumentError("value is provided");
  if (ignoreLease && lease !== null) throw invalidArgumentError("lease is provided");
  return { kind: "put", key, value, lease, ignoreValue, ignoreLease, prevKv };
}

export function translateDelete(request: etcd.DeleteRangeRequest): DeleteOperation {
  const { key, rangeEnd } = withLegalBounds(request);
  checkKey(key);
  return { kind: "deleteRange", key, rangeEnd, prevKv: request.prevKv };
}

/**
 * Validates and translates a transaction. It does not check for keys that are changed twice: the
 * store does that later, which matches the order of etcd's checks.
 */
export function translateTxn(request: etcd.TxnRequest, maxTxnOps: number): Transaction {
  const transaction = translateBranches(request, maxTxnOps);
  const isLimitRaised = maxTxnOps > LIMITS.transactionOperations.value;
  const frameValueLimit = isLimitRaised ? LIMITS.transactionFrameValues : LIMITS.frameValues;
  if (ENVELOPE_VALUE_COUNT + countEncodedValues(transaction) <= frameValueLimit.value) {
    return transaction;
  }
  const message = "quorate: the transaction has too many nested operations: split the request";
  throw new etcd.EtcdError(etcd.Code.invalidArgument, message);
}

function translateBranches(
  { compare, success, failure }: etcd.TxnRequest,
  operationsMax: number,
): Transaction {
  const operationCount = Math.max(compare.length, success.length, failure.length);
  if (operationCount > operationsMax) {
    throw invalidArgumentError("too many operations in txn request");
  }
  const translate = (operation: etcd.RequestOp): Operation =>
    translateOperation(operation, operationsMax - operationCount);
  return {
    compare: compare.map(translateCompare),
    success: success.map(translate),
    failure: failure.map(translate),
  };
}

/**
 * As in etcd, a transaction is serializable only if every operation in both branches is a
 * serializable read. A transaction that has only compares stays linearizable.
 */
export function isSerializable({ success, failure }: etcd.TxnRequest): boolean {
  const operations = [...success, ...failure];
  return (
    operations.length > 0 && operations.every((step) => step.requestRange?.serializable === true)
  );
}

/**
 * Whether any operation of the transaction reads at a negative revision. Such a read is translated
 * to a read at `MAX_REVISION`, which the store refuses with `futureRevision`. The caller uses this
 * function to report etcd's "compacted" error instead.
 */
export function readsNegativeRevision({ success, failure }: etcd.TxnRequest): boolean {
  return [...success, ...failure].some(
    ({ requestRange, requestTxn }) =>
      (requestRange !== null && requestRange.revision < 0) ||
      (requestTxn !== null && readsNegativeRevision(requestTxn)),
  );
}

function translateOperation(operation: etcd.RequestOp, operationsMax: number): Operation {
  const { requestPut, requestRange, requestDeleteRange, requestTxn } = operation;
  if (requestPut !== null) return translatePut(requestPut);
  if (requestRange !== null) {
    const step = rangeOperation(translateRange(requestRange));
    return requestRange.revision < 0 ? { ...step, revision: MAX_REVISION } : step;
  }
  if (requestDeleteRange !== null) return translateDelete(requestDeleteRange);
  if (requestTxn !== null) return { kind: "txn", ...translateBranches(requestTxn, operationsMax) };
  throw invalidArgumentError("key not found");
}

function translateCompare(compare: etcd.Compare): Compare {
  const range = withLegalBounds(compare);
  const { key, rangeEnd } = range;
  checkKey(key);
  const result = COMPARE_RESULTS[compare.result];
  if (result === undefined) throw invalidArgumentError("invalid compare result");
  switch (compare.target) {
    case etcd.CompareTarget.VERSION:
      return translateNumericCompare(range, "version", result, compare.version);
    case etcd.CompareTarget.CREATE:
      return translateNumericCompare(range, "create", result, compare.createRevision);
    case etcd.CompareTarget.MOD:
      return translateNumericCompare(range, "mod", result, compare.modRevision);
    case etcd.CompareTarget.VALUE:
      return { key, rangeEnd, result, target: "value", operand: compare.value };
    case etcd.CompareTarget.LEASE:
      return { key, rangeEnd, result, target: "lease", operand: compare.lease };
    default:
      throw invalidArgumentError("invalid compare target");
  }
}

/**
 * The store has no negative numbers. Every version and revision exceeds a negative operand, so such
 * a compare is replaced with one that is always true or always false.
 */
function translateNumericCompare(
  { key, rangeEnd }: KeyRange,
  target: "version" | "create" | "mod",
  result: Compare["result"],
  operand: number,
): Compare {
  if (operand >= 0) return { key, rangeEnd, result, target, operand };
  const isAlwaysTrue = result === "greater" || result === "notEqual";
  return { key, rangeEnd, result: "less", target, operand: isAlwaysTrue ? MAX_REVISION : 0 };
}
