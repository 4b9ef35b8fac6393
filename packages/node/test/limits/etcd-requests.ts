/* Native requests as the calls of etcd's API that mean the same. */
import type { AccessChange, Compare, Operation, RangeSelection, Transaction } from "@quorate/wire";
import type * as etcd from "@quorate/wire/etcd";
import type { Request } from "./limits-node.ts";

export type EtcdCall = readonly [method: etcd.MethodName, message: object];

const SORT_ORDERS = ["none", "ascend", "descend"];
const SORT_TARGETS = ["key", "version", "create", "mod", "value"];
const RESULTS = ["equal", "greater", "less", "notEqual"];
const TARGETS = ["version", "create", "mod", "value", "lease"];
const PERMISSION_TYPES = ["read", "write", "readwrite"];
const OPERANDS = ["version", "createRevision", "modRevision", "value", "lease"];

/** Sessions and the conditions of puts and deletes have no counterpart, and are left out. */
export function etcdCallOf(request: Request): EtcdCall {
  const serializable = "consistency" in request && request.consistency === "stale";
  if (request.type === "Get") return ["Range", { key: request.key, serializable }];
  if (request.type === "Range") return ["Range", { ...rangeOf(request), serializable }];
  if (request.type === "Put") return ["Put", request];
  if (request.type === "Delete") return ["DeleteRange", request];
  if (request.type === "Txn") return ["Txn", txnOf(request.transaction)];
  if (request.type === "Compact") return ["Compact", { revision: request.compactRevision }];
  if (request.type === "Watch") {
    const filters = [request.noPut, request.noDelete].flatMap((isSet, at) => (isSet ? [at] : []));
    return ["Watch", { createRequest: { ...request, filters } }];
  }
  if (request.type === "Leases") return ["LeaseLeases", {}];
  if (request.type === "LeaseGrant") {
    return ["LeaseGrant", { id: request.leaseId, ttl: Math.ceil(request.ttlMs / 1000) }];
  }
  if ("leaseId" in request) return [request.type, { ...request, id: request.leaseId }];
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
    case "range":
      return { requestRange: rangeOf(operation) };
  }
}

function rangeOf(selection: RangeSelection): object {
  const sortOrder = SORT_ORDERS.indexOf(selection.sortOrder);
  return { ...selection, sortOrder, sortTarget: SORT_TARGETS.indexOf(selection.sortTarget) };
}

function callOfChange(change: AccessChange): EtcdCall {
  if (change.kind === "addRole") return ["RoleAdd", { name: change.role }];
  if (change.kind === "deleteRole") return ["RoleDelete", change];
  if (change.kind === "grantRole") return ["UserGrantRole", change];
  if (change.kind === "revokeRole") return ["UserRevokeRole", { ...change, name: change.user }];
  if (change.kind === "deleteUser") return ["UserDelete", { name: change.user }];
  if (change.kind === "grantPermission") {
    const permType = PERMISSION_TYPES.indexOf(change.permission.type);
    return ["RoleGrantPermission", { name: change.role, perm: { ...change.permission, permType } }];
  }
  if (change.kind === "revokePermission") {
    return ["RoleRevokePermission", { role: change.role, ...change.range }];
  }
  if (!("password" in change)) throw new TypeError(`${change.kind} is not translated`);
  const { user: name, password } = change;
  if (change.kind === "setPassword") return ["UserChangePassword", { name, password }];
  return ["UserAdd", { name, password, options: { noPassword: password === null } }];
}
