/* Native requests as the calls of etcd's API that mean the same. */
import type { AccessChange, Compare, Operation, Transaction } from "@quorate/wire";
import type * as etcd from "@quorate/wire/etcd";
import type { Request } from "./limits-node.ts";

export type EtcdCall = readonly [method: etcd.MethodName, message: object];

const SORT_ORDERS = ["none", "ascend", "descend"];
const SORT_TARGETS = ["key", "version", "create", "mod", "value"];
const RESULTS = ["equal", "greater", "less", "notEqual"];
const TARGETS = ["version", "create", "mod", "value", "lease"];
const OPERANDS = ["version", "createRevision", "modRevision", "value", "lease"];

/** Sessions and the conditions of puts and deletes have no counterpart, and are left out. */
export function etcdCallOf(request: Request): EtcdCall {
  if (request.type === "Put") return ["Put", request];
  if (request.type === "Delete") return ["DeleteRange", request];
  if (request.type === "Txn") return ["Txn", txnOf(request.transaction)];
  if (request.type === "LeaseRevoke") return ["LeaseRevoke", { id: request.leaseId }];
  if (request.type === "LeaseGrant") {
    return ["LeaseGrant", { id: request.leaseId, ttl: Math.ceil(request.ttlMs / 1000) }];
  }
  const [change] = request.type === "ChangeAccess" ? request.changes : [];
  if (change === undefined) throw new TypeError(`etcd's API has no ${request.type}`);
  return callOfChange(change);
}

function txnOf({ compare, success, failure }: Transaction): object {
  return {
    compare: compare.map(compareOf),
    success: success.map(operationOf),
    failure: failure.map(operationOf),
  };
}

function compareOf({ key, rangeEnd, result, target, operand }: Compare): object {
  const at = TARGETS.indexOf(target);
  const field = OPERANDS[at] ?? "";
  return { key, rangeEnd, result: RESULTS.indexOf(result), target: at, [field]: operand };
}

function operationOf(operation: Operation): object {
  switch (operation.kind) {
    case "put":
      return { requestPut: operation };
    case "deleteRange":
      return { requestDeleteRange: operation };
    case "txn":
      return { requestTxn: txnOf(operation) };
    case "range": {
      const sortOrder = SORT_ORDERS.indexOf(operation.sortOrder);
      const sortTarget = SORT_TARGETS.indexOf(operation.sortTarget);
      return { requestRange: { ...operation, sortOrder, sortTarget } };
    }
  }
}

function callOfChange(change: AccessChange): EtcdCall {
  if (change.kind === "addRole") return ["RoleAdd", { name: change.role }];
  if (change.kind === "grantRole") return ["UserGrantRole", change];
  if (change.kind === "grantPermission") {
    return ["RoleGrantPermission", { name: change.role, perm: change.permission }];
  }
  if (change.kind !== "addUser") throw new TypeError(`${change.kind} is not translated`);
  const { user: name, password } = change;
  return ["UserAdd", { name, password, options: { noPassword: password === null } }];
}
