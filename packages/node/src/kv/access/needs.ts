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

/** A right that an action needs. What a lease needs depends on its owner and keys: see judge.ts. */
export type Need =
  | { readonly kind: "read" | "write"; readonly range: KeyRange }
  | { readonly kind: "writeLease" | "renewLease" | "readLease"; readonly leaseId: LeaseId }
  | { readonly kind: "readAllLeases" }
  | { readonly kind: "role"; readonly role: BuiltInRole };

const ONE_KEY = new Uint8Array(0);

/**
 * Everything that `action` needs beyond a valid user. For a transaction, that is the needs of every
 * compare and of both branches at every depth, whichever would run.
 */
export function needsOf(action: Action): Need[] {
  switch (action.kind) {
    case "get":
      return [{ kind: "read", range: { key: action.key, rangeEnd: ONE_KEY } }];
    case "range":
    case "watch":
      return [{ kind: "read", range: action }];
    case "put":
    case "delete":
    case "deleteRange":
      return needsOfWrite(action);
    case "txn":
      return addNeeds([], "transaction" in action ? action.transaction : action);
    case "leaseRevoke":
      return [{ kind: "writeLease", leaseId: action.leaseId }];
    case "leaseKeepAlive":
      return action.leaseIds.map((leaseId) => ({ kind: "renewLease", leaseId }));
    case "leaseTimeToLive":
      return action.keys ? [{ kind: "readLease", leaseId: action.leaseId }] : [];
    case "leases":
      return [{ kind: "readAllLeases" }];
    case "compact":
      return [{ kind: "role", role: "operator" }];
    case "application":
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

function addNeeds(needs: Need[], { compare, success, failure }: Transaction): Need[] {
  for (const range of compare) needs.push({ kind: "read", range });
  for (const step of [...success, ...failure]) {
    if (step.kind === "txn") addNeeds(needs, step);
    else needs.push(...needsOf(step));
  }
  return needs;
}

/** A condition reveals the key's revision, as a compare does. */
function needsOfWrite(write: Extract<Action, { kind: "put" | "delete" | "deleteRange" }>): Need[] {
  const range = write.kind === "deleteRange" ? write : { key: write.key, rangeEnd: ONE_KEY };
  const needs: Need[] = [{ kind: "write", range }];
  const reads = "prevKv" in write ? write.prevKv : (write.ifRevision ?? null) !== null;
  if (reads) needs.push({ kind: "read", range });
  if ("lease" in write && write.lease !== null) {
    needs.push({ kind: "writeLease", leaseId: write.lease });
  }
  return needs;
}
