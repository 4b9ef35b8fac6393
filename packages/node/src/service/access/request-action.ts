import type { ClientRequest } from "@quorate/wire";
import type { Action } from "../../kv/access/needs.ts";

/**
 * What a request with the permission `keys` asks of the store, for the store to judge. Returns null for
 * any other request.
 */
export function actionOf(request: ClientRequest): Action | null {
  switch (request.type) {
    case "Get":
      return { kind: "get", key: request.key };
    case "Range":
    case "History":
      return { kind: "range", key: request.key, rangeEnd: request.rangeEnd };
    case "Watch":
      return { kind: "watch", key: request.key, rangeEnd: request.rangeEnd };
    case "Put": {
      const { key, value, ifRevision } = request;
      return { kind: "put", key, value, ifRevision };
    }
    case "Delete":
      return { kind: "delete", key: request.key, ifRevision: request.ifRevision };
    case "Txn":
      return { kind: "txn", transaction: request.transaction };
    case "LeaseRevoke":
      return { kind: "leaseRevoke", leaseId: request.leaseId };
    case "LeaseKeepAlive":
      return { kind: "leaseKeepAlive", leaseIds: [request.leaseId] };
    case "LeaseTimeToLive":
      return { kind: "leaseTimeToLive", leaseId: request.leaseId, keys: request.keys };
    case "Leases":
      return { kind: "leases" };
    default:
      return null;
  }
}

/** Whether the request must never cross a connection without TLS. */
export function carriesPassword(request: ClientRequest): boolean {
  if (request.type !== "ChangeAccess") return request.type === "Authenticate";
  return request.changes.some((change) => "password" in change && change.password !== null);
}
