import type { KeyRange, LeaseId } from "@quorate/wire";
import { LIMITS } from "@quorate/wire";
import { visibleStart } from "@quorate/wire/text";
import { LOADING_SNAPSHOT, type StoreRefusal } from "../commands/kv-result.ts";
import type { KvState } from "./kv-state.ts";
import { endOf, isOneKey } from "../mvcc/key-range.ts";
import type { Action, RequiredPermission } from "../access/required-permissions.ts";
import { requiredPermissions } from "../access/required-permissions.ts";
import type { RangeSet } from "../access/range-set.ts";
import type { Rights } from "../access/rights.ts";
import { NO_OWNER } from "../access/rights.ts";

type LeaseState = Pick<KvState, "leases" | "versions">;

const SHOWN_KEY_MAX_BYTES = 80;
/** The estimated CPU cost of checking one key. ports/work.ts defines the unit. */
const KEY_CHECK_CPU_COST = 8;

/**
 * Listing leases requires a permission check on every leased key. This error is returned when there
 * are so many leased keys that the checks would block the event loop.
 */
const TOO_MANY_LEASED_KEYS: StoreRefusal = {
  code: "permissionDenied",
  message: `over ${LIMITS.listedLeaseKeys.value} keys have leases, so listing the leases needs permission to read every key`,
};

/**
 * Cached results of {@link permitsEveryLeasedKey}. `changeLogEnd` is the end position of the store's
 * change log when the results were computed. A write moves that position, which invalidates the
 * results.
 */
const LEASE_COVERAGE_CACHE = new WeakMap<
  LeaseState["leases"],
  { readonly changeLogEnd: number; readonly isCoveredByRangeSet: WeakMap<RangeSet, boolean> }
>();

/**
 * Returns null if `rights` allow `action`. A refusal's message reveals only keys that appear in the
 * action itself.
 */
export function checkAction(
  state: LeaseState,
  rights: Rights,
  action: Action,
): StoreRefusal | null {
  if (rights.isRoot) return null;
  const permissions = requiredPermissions(action);
  if (action.kind === "txn" && !rights.writable.coversAll) {
    const refusal = checkLeasedKeyLimit(state, permissions);
    if (refusal !== null) return refusal;
  }
  let checkedLeases: Set<LeaseId> | undefined;
  for (const permission of permissions) {
    if (needsDiscardedKeys(state, rights, permission)) return LOADING_SNAPSHOT;
    if (permission.kind === "writeLease") {
      if (checkedLeases?.has(permission.leaseId) === true) continue;
      (checkedLeases ??= new Set()).add(permission.leaseId);
    }
    if (permission.kind === "readAllLeases" && hasTooManyLeasedKeys(state, rights)) {
      return TOO_MANY_LEASED_KEYS;
    }
    if (isGranted(state, rights, permission)) continue;
    const isLeaseDenied = ["writeLease", "renewLease"].includes(permission.kind);
    return {
      code: "permissionDenied",
      ...(isLeaseDenied ? { reason: "leaseDenied" } : {}),
      user: rights.name,
      message: `user ${rights.name} ${describeMissingPermission(permission)}`,
    };
  }
  return null;
}

/**
 * Limits the total number of keys on a request's leases, because every member checks permissions on
 * those keys without yielding to the event loop.
 */
function checkLeasedKeyLimit(
  { leases }: LeaseState,
  permissions: readonly RequiredPermission[],
): StoreRefusal | null {
  const leaseIds = new Set<LeaseId>();
  let leasedKeyCount = 0;
  for (const permission of permissions) {
    if (permission.kind !== "writeLease" || leaseIds.has(permission.leaseId)) continue;
    leaseIds.add(permission.leaseId);
    leasedKeyCount += leases.keySlotsOf(permission.leaseId).size;
  }
  if (leasedKeyCount <= LIMITS.scannedKeys.value) return null;
  const message = `the leases of one request can have at most ${LIMITS.scannedKeys.value} keys: split the request`;
  return { code: "tooLarge", reason: "leaseFull", message };
}

/** Whether the permission depends on the keys of a lease, while a snapshot replaces them. */
function needsDiscardedKeys(
  { leases, versions }: LeaseState,
  { owner }: Rights,
  permission: RequiredPermission,
): boolean {
  if (!versions.isDiscarded) return false;
  if (!("leaseId" in permission)) return permission.kind === "readAllLeases";
  const lease = leases.find(permission.leaseId);
  return lease !== null && !(permission.kind === "renewLease" && lease.owner === owner);
}

function hasTooManyLeasedKeys({ leases }: LeaseState, { readable }: Rights): boolean {
  return !readable.coversAll && leases.hasMoreKeysThan(LIMITS.listedLeaseKeys.value);
}

function isGranted(state: LeaseState, rights: Rights, permission: RequiredPermission): boolean {
  const { readable, writable } = rights;
  switch (permission.kind) {
    case "read":
      return readable.covers(permission.range);
    case "write":
      return writable.covers(permission.range);
    case "role":
      return rights.hasRole(permission.role);
    case "readLease":
      return permitsEveryKeyOfLease(state, readable, permission.leaseId);
    case "readAllLeases":
      return readable.coversAll || permitsEveryLeasedKey(state, readable);
    case "renewLease":
      // The lease's owner may always renew it. Otherwise another user could prevent renewals by
      // attaching a key that the owner may not write.
      if (state.leases.find(permission.leaseId)?.owner === rights.owner) return true;
      return mayWriteLease(state, rights, permission.leaseId);
    case "writeLease":
      return mayWriteLease(state, rights, permission.leaseId);
  }
}

/**
 * A lease with keys requires write permission on all of them. A lease without keys must be the
 * user's own, or have no owner. A nonexistent lease is allowed here, and the action then fails with
 * `leaseNotFound`.
 */
function mayWriteLease(state: LeaseState, rights: Rights, id: LeaseId): boolean {
  const { leases } = state;
  if (leases.keySlotsOf(id).size > 0) return permitsEveryKeyOfLease(state, rights.writable, id);
  const owner = leases.find(id)?.owner ?? NO_OWNER;
  return owner === NO_OWNER || owner === rights.owner;
}

function permitsEveryKeyOfLease(
  { leases, versions }: LeaseState,
  permittedKeys: RangeSet,
  id: LeaseId,
): boolean {
  if (permittedKeys.coversAll) return true;
  return leases.isEveryKeyPermitted(id, permittedKeys, (slot) => {
    versions.work += KEY_CHECK_CPU_COST;
    return permittedKeys.has(versions.keyOf(versions.newestVersionOf(slot)));
  });
}

/**
 * Whether `permittedKeys` includes every key of every lease. The result is cached, because each
 * request is authorized twice, and clients may retry it. The cache stays valid until the next
 * write, since only writes attach or detach keys.
 */
function permitsEveryLeasedKey(state: LeaseState, permittedKeys: RangeSet): boolean {
  const { end } = state.versions.changes;
  let cache = LEASE_COVERAGE_CACHE.get(state.leases);
  if (cache?.changeLogEnd !== end) {
    cache = { changeLogEnd: end, isCoveredByRangeSet: new WeakMap() };
    LEASE_COVERAGE_CACHE.set(state.leases, cache);
  }
  const isCovered =
    cache.isCoveredByRangeSet.get(permittedKeys) ??
    state.leases.ids().every((id) => permitsEveryKeyOfLease(state, permittedKeys, id));
  cache.isCoveredByRangeSet.set(permittedKeys, isCovered);
  return isCovered;
}

function describeMissingPermission(permission: RequiredPermission): string {
  switch (permission.kind) {
    case "read":
    case "write":
      return `has no permission to ${permission.kind} ${rangeText(permission.range)}`;
    case "role":
      return `does not have the role ${permission.role}`;
    case "readLease":
      return `has no permission to read the keys of lease ${permission.leaseId}`;
    case "readAllLeases":
      return "has no permission to read the keys of every lease";
    case "renewLease":
    case "writeLease":
      return `has no permission to use lease ${permission.leaseId}: it is another user's, or has keys that this user may not write`;
  }
}

function rangeText(range: KeyRange): string {
  if (isOneKey(range)) return quotedKey(range.key);
  const end = endOf(range);
  return `every key from ${quotedKey(range.key)} ${end === null ? "on" : `up to ${quotedKey(end)}`}`;
}

/** Formats a key for an error message: quoted, escaped and shortened. */
export function quotedKey(key: Uint8Array): string {
  return `"${visibleStart(key, SHOWN_KEY_MAX_BYTES)}"`;
}
