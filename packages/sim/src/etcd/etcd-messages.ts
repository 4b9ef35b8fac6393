/*
 * Converts generated requests to etcd's messages, and etcd's responses to the format of the store's
 * reference model.
 */
import type { Compare, Operation, RangeSelection, Transaction } from "@quorate/wire";
import type * as etcd from "@quorate/wire/etcd";

const SORT_ORDERS = { none: 0, ascend: 1, descend: 2 } as const;
const SORT_TARGETS = { key: 0, version: 1, create: 2, mod: 3, value: 4 } as const;
const COMPARE_RESULT_ENUMS = { equal: 0, greater: 1, less: 2, notEqual: 3 } as const;
/** For each compare target: its protobuf enum value, and the field that holds its operand. */
const COMPARE_TARGETS = {
  version: [0, "version"],
  create: [1, "createRevision"],
  mod: [2, "modRevision"],
  value: [3, "value"],
  lease: [4, "lease"],
} as const;

export function toRangeRequest(selection: RangeSelection): etcd.Init<etcd.RangeRequest> {
  const { sortOrder, sortTarget } = selection;
  return { ...selection, sortOrder: SORT_ORDERS[sortOrder], sortTarget: SORT_TARGETS[sortTarget] };
}

export function toTxnRequest(transaction: Transaction): etcd.Init<etcd.TxnRequest> {
  return {
    compare: transaction.compare.map(toCompare),
    success: transaction.success.map(toRequestOp),
    failure: transaction.failure.map(toRequestOp),
  };
}

function toRequestOp(step: Operation): etcd.Init<etcd.RequestOp> {
  switch (step.kind) {
    case "put":
      return { requestPut: step };
    case "deleteRange":
      return { requestDeleteRange: step };
    case "range":
      return { requestRange: toRangeRequest(step) };
    case "txn":
      return { requestTxn: toTxnRequest(step) };
  }
}

function toCompare({ key, rangeEnd, result, target, operand }: Compare): etcd.Init<etcd.Compare> {
  const [targetEnum, field] = COMPARE_TARGETS[target];
  return {
    key,
    rangeEnd,
    result: COMPARE_RESULT_ENUMS[result],
    target: targetEnum,
    [field]: operand,
  };
}

/**
 * Converts an etcd transaction response to the shape that the reference model returns. The model
 * holds keys and values as text, but this function leaves them as bytes.
 */
export function toModelTxnResult({
  succeeded,
  responses,
}: Omit<etcd.TxnResponse, "header">): object {
  return { succeeded, responses: responses.map(toModelOperationResult) };
}

export function toModelOperationResult({
  responsePut = null,
  responseDeleteRange = null,
  responseRange = null,
  responseTxn = null,
}: Partial<etcd.ResponseOp>): object {
  if (responseTxn !== null) return { kind: "txn", ...toModelTxnResult(responseTxn) };
  if (responsePut !== null) return { kind: "put", prevKv: responsePut.prevKv };
  const { header: _header, ...fields } = responseDeleteRange ?? responseRange ?? {};
  return { kind: responseRange === null ? "deleteRange" : "range", ...fields };
}
