import type { BuiltInRole, KeyRange, LeaseId, Operation, Transaction } from "@quorate/wire";
import type { ClientCommand } from "../commands/kv-command.ts";

/** Something that a client asks of the store: a command, a step of a transaction, or a read. */
export type Action =
  | ClientCommand
  | Operation
  | { readonly kind: "get"; readonly key: Uint8Array }
  | (KeyRange & { readonly kind: "range" | "watch" })
  | { readonly kind: "leaseTimeToLive"; readonly leaseId: LeaseId; readonly keys: boolean }
  | { readonly kind: "leases" };

/**
 * A permission that an action requires. Whether a user has a lease permission depends on the
 * lease's owner and attached keys: see `checkAction`.
 */
export type RequiredPermission =
  | { readonly kind: "read" | "write"; readonly range: KeyRange }
  | { readonly kind: "writeLease" | "renewLease" | "readLease"; readonly leaseId: LeaseId }
  | { readonly kind: "readAllLeases" }
  | { readonly kind: "role"; readonly role: BuiltInRole };

const NO_RANGE_END = new Uint8Array(0);

/**
 * Lists the permissions that an authenticated user needs for `action`. A transaction needs the
 * permissions for all its conditions and for both branches, whichever branch would run. The same
 * holds for nested transactions.
 */
export function requiredPermissions(action: Action): RequiredPermission[] {
  switch (action.kind) {
    case "get":
      return [{ kind: "read", range: { key: action.key, rangeEnd: NO_RANGE_END } }];
    case "range":
    case "watch":
      return [{ kind: "read", range: action }];
    case "put":
    case "delete":
    case "deleteRange":
      return writePermissions(action);
    case "txn":
      return addTxnPermissions([], "transaction" in action ? action.transaction : action);
    case "leaseRevoke":
      return [{ kind: "writeLease", leaseId: action.leaseId }];
    case "leaseKeepAlive":
      return action.leaseIds.map((leaseId) => ({ kind: "renewLease", leaseId }));
    case "leaseTimeToLive":
      return action.keys ? [{ kind: "readLease", leaseId: action.leaseId }] : [];
    case "leases":
      return [{ kind: "readAllLeases" }];
    case "compact":
    case "raiseRevision":
      return [{ kind: "role", role: "operator" }];
    case "application":
    case "machine":
      return [{ kind: "role", role: "application" }];
    case "changeAccess":
      return [{ kind: "role", role: "root" }];
    case "leaseGrant":
    case "openSession":
    case "keepSession":
    case "closeSession":
      return [];
  }
}

function addTxnPermissions(
  required: RequiredPermission[],
  { compare, success, failure }: Transaction,
): RequiredPermission[] {
  for (const range of compare) required.push({ kind: "read", range });
  for (const step of [...success, ...failure]) {
    if (step.kind === "txn") addTxnPermissions(required, step);
    else required.push(...requiredPermissions(step));
  }
  return required;
}

/**
 * The permissions for a put or a delete. Besides write permission, read permission is needed in two
 * cases: if the operation returns the previous record, or if it is conditional, because its outcome
 * then reveals the key's revision.
 */
function writePermissions(
  write: Extract<Action, { kind: "put" | "delete" | "deleteRange" }>,
): RequiredPermission[] {
  const range = write.kind === "deleteRange" ? write : { key: write.key, rangeEnd: NO_RANGE_END };
  const required: RequiredPermission[] = [{ kind: "write", range }];
  const needsRead = "prevKv" in write ? write.prevKv : (write.ifRevision ?? null) !== null;
  if (needsRead) required.push({ kind: "read", range });
  if ("lease" in write && write.lease !== null) {
    required.push({ kind: "writeLease", leaseId: write.lease });
  }
  return required;
}
