/* Converts wire operations to arguments for the client library. */
import type { KeyRange, Operation, RangeSelection, Transaction } from "@quorate/wire";
import type { Branches, Keys, SelectOptions, Steps } from "@quorate/client/lib";
import { compare, op } from "@quorate/client/lib";

const OPERATORS = { equal: "=", notEqual: "!=", greater: ">", less: "<" } as const;

export function keysOf({ key, rangeEnd }: KeyRange): Keys {
  // etcd refuses an empty key in a range too, where the library's `from: ""` means the first key.
  if (rangeEnd.length === 0 || key.length === 0) return key;
  return rangeEnd.length === 1 && rangeEnd[0] === 0 ? { from: key } : { from: key, to: rangeEnd };
}

export function selectOptionsOf(selection: RangeSelection): SelectOptions {
  const { revision, limit, keysOnly, countOnly, sortOrder: order, sortTarget: sortBy } = selection;
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = selection;
  const filters = { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision };
  return { revision, limit, keysOnly, countOnly, order, sortBy, ...filters };
}

export function branchesOf(transaction: Transaction): Branches {
  return {
    compare: transaction.compare.map((one) =>
      compare(keysOf(one), one.target, OPERATORS[one.result], one.operand),
    ),
    success: transaction.success.map(stepOf),
    failure: transaction.failure.map(stepOf),
  };
}

function stepOf(operation: Operation): Steps[number] {
  switch (operation.kind) {
    case "put": {
      const { kind: _kind, key, value, ...choices } = operation;
      return op.put(key, value, choices);
    }
    case "range":
      return op.list(keysOf(operation), selectOptionsOf(operation));
    case "deleteRange":
      return op.deleteRange(keysOf(operation), { prevKv: operation.prevKv });
    case "txn":
      return op.txn(branchesOf(operation));
  }
}
