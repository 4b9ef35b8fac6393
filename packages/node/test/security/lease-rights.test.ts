import assert from "node:assert/strict";
import { test } from "node:test";
import type { Principal } from "@quorate/wire";
import { checkAction } from "../../src/kv/state/authorize.ts";
import { NO_OWNER, keyRightsOf, Rights } from "../../src/kv/access/rights.ts";
import { KvState } from "../../src/kv/state/kv-state.ts";
import { LeasePermissionCache } from "../../src/kv/access/key-checks.ts";
import type { Action } from "../../src/kv/access/required-permissions.ts";
import { bytes } from "../kv/store-under-test.ts";
import { ADMIN, certificate, putStep, rangeOf, SecuredStore, txn, user } from "./secured-store.ts";

const REVOKE = { kind: "leaseRevoke", leaseId: "a" } as const;
const RENEW = { kind: "leaseKeepAlive", leaseIds: ["a"] } as const;
const KEYS = { kind: "leaseTimeToLive", leaseId: "a", keys: true } as const;
const [ANN, BOB] = [user("ann"), user("bob")];

/** Ann has granted lease `a`. Both users may write `shared/`. */
function withLease(): SecuredStore {
  const store = new SecuredStore();
  for (const name of ["ann", "bob"]) {
    store.addUser(name, ["readwrite", `${name}/..${name}0`], ["write", "shared/..shared0"]);
  }
  store.apply(ANN, { kind: "leaseGrant", leaseId: "a", ttlMs: 5000 });
  return store;
}

function attach(store: SecuredStore, principal: Principal, key: string): string {
  return store.verdict(principal, txn(putStep(key, { lease: "a" })));
}

function renews(store: SecuredStore, principal: Principal): boolean {
  store.clusterTimeMs += 1;
  const result = store.apply(principal, RENEW);
  assert.ok(result.kind === "leasesKept");
  const isRenewed = store.machine.leaseOf("a")?.endsAtMs === store.clusterTimeMs + 5000;
  assert.deepEqual(
    [result.ttls.has("a"), result.refusals?.has("a") !== true],
    [isRenewed, isRenewed],
  );
  return isRenewed;
}

test("when a lease has no keys, only its owner and root can renew it, revoke it or attach keys (security rule 4)", () => {
  const store = withLease();
  store.reload();
  assert.equal(renews(store, BOB), false);
  assert.equal(attach(store, BOB, "bob/1"), "permissionDenied");
  assert.equal(store.verdict(BOB, REVOKE), "permissionDenied");
  assert.deepEqual([renews(store, ANN), renews(store, ADMIN)], [true, true]);
  assert.equal(store.verdict(ANN, REVOKE), "leaseRevoked");
  assert.equal(store.verdict(BOB, REVOKE), "leaseNotFound");
});

test("renewing a lease requires WRITE permission on all its keys, unless the user owns the lease (security rule 4)", () => {
  const store = withLease();
  attach(store, ANN, "shared/1");
  assert.equal(renews(store, BOB), true);
  assert.equal(attach(store, BOB, "bob/1"), "txnAnswer");
  assert.equal(attach(store, ANN, "ann/1"), "permissionDenied");
  assert.equal(store.verdict(ANN, REVOKE), "permissionDenied");
  assert.equal(renews(store, ANN), true);
  store.change({ kind: "revokePermission", role: "bob", range: rangeOf("shared/..shared0") });
  assert.equal(renews(store, BOB), false);
});

test("a user who is deleted and re-created does not own their earlier leases (security rule 4)", () => {
  const store = withLease();
  store.change({ kind: "deleteUser", user: "ann" });
  store.change({ kind: "addUser", user: "ann", password: null }, certificate("ann", "2"));
  assert.equal(renews(store, user("ann", "2")), false);
});

test("listing leases or a lease's keys needs READ on the attached keys (security rule 4)", () => {
  const store = withLease();
  const allowed = (action: Action): boolean[] => [ANN, BOB].map((one) => store.allows(one, action));
  attach(store, ANN, "ann/secret");
  assert.deepEqual(allowed({ ...KEYS, keys: false }), [true, true]);
  assert.deepEqual(allowed(KEYS), [true, false]);
  assert.deepEqual(allowed({ kind: "leases" }), [true, false]);
  attach(store, ANN, "shared/1");
  assert.deepEqual(
    [...allowed(KEYS), ...allowed({ kind: "leases" })],
    [false, false, false, false],
  );
});

test("a permission error reveals neither other keys nor whether the requested key exists (security rule 4)", () => {
  const store = withLease();
  const rights = store.machine.access.rightsOf(BOB);
  assert.ok(rights !== null);
  const read = { kind: "get", key: bytes("ann/secret") } as const;
  const missing = store.machine.refuseAction(rights, read);
  attach(store, ANN, "ann/secret");
  assert.deepEqual(store.machine.refuseAction(rights, read), missing);
  const attaching = txn(putStep("bob/1", { lease: "a" }));
  const watch = { kind: "watch", ...rangeOf("a..") } as const;
  for (const action of [REVOKE, RENEW, KEYS, { kind: "leases" } as const, attaching, watch]) {
    const refusal = store.machine.refuseAction(rights, action);
    assert.equal(refusal?.code, "permissionDenied");
    assert.doesNotMatch(JSON.stringify(refusal), /secret|ann/u);
  }
});

test("a user's access to a large lease is rechecked when the lease's keys or the user's permissions change (security rule 4)", () => {
  const store = withLease();
  for (let at = 0; at < 40; at++) assert.equal(attach(store, ANN, `shared/${at}`), "txnAnswer");
  for (let round = 0; round < 2; round++) {
    assert.equal(attach(store, BOB, "bob/1"), "txnAnswer");
    assert.equal(attach(store, ANN, "shared/0"), "permissionDenied");
    store.apply(BOB, { kind: "delete", key: bytes("bob/1") });
    assert.equal(attach(store, ANN, "shared/0"), "txnAnswer");
  }
  store.change({ kind: "revokePermission", role: "ann", range: rangeOf("shared/..shared0") });
  assert.equal(attach(store, ANN, "ann/1"), "permissionDenied");
});

test("leases: once a key attached to a lease passes a permission check, that key is not checked again", () => {
  const keys = new Set<number>();
  const checks = new LeasePermissionCache(keys);
  let count = 0;
  const passes = (slot: number): boolean => ++count > 0 && slot !== 1000;
  for (let slot = 0; slot <= 1000; slot++) {
    keys.add(slot);
    checks.onKeyAttached(slot);
    assert.equal(checks.everyKey(passes, passes), slot < 1000);
  }
  assert.equal(checks.everyKey(passes, passes), false);
  assert.equal(count, 1002);
});

test("leases: a transaction is refused as 'tooLarge' if it would need permission checks on too many leased keys", () => {
  const state = new KvState();
  const ids = ["1", "2", "3", "4", "5", "6"];
  for (const id of ids) {
    state.leases.add({ id, owner: NO_OWNER, ttlMs: 5000, endsAtMs: 5000 });
    for (let slot = 0; slot < 20_000; slot++) state.leases.attach(id, slot);
  }
  const codeFor = (leases: string[]): string | undefined => {
    const steps = leases.map((lease) => putStep(lease, { lease }));
    return checkAction(state, new Rights(2, "ann", [], keyRightsOf([], [])), txn(...steps))?.code;
  };
  assert.equal(codeFor(ids), "tooLarge");
  assert.equal(codeFor([...ids.slice(1), "2"]), "permissionDenied");
  const listing = (roles: string[]): string | undefined =>
    checkAction(state, new Rights(2, "ann", [], keyRightsOf(roles, [])), { kind: "leases" })
      ?.message;
  assert.match(listing([]) ?? "", /needs permission to read every key/u);
  assert.equal(listing(["backup"]), undefined);
  assert.ok(!state.leases.hasMoreKeysThan(120_000));
});

test("leases: while a large write is partly applied, a repeated permission check on a lease's keys uses the cached result", () => {
  const { leases } = new KvState();
  leases.add({ id: "1", owner: NO_OWNER, ttlMs: 5000, endsAtMs: 5000 });
  leases.keysBeforePendingWrite = new Map([["1", new Set(Array(100).keys())]]);
  let count = 0;
  const passes = (): boolean => ++count > 0;
  assert.ok(
    leases.isEveryKeyPermitted("1", passes, passes) &&
      leases.isEveryKeyPermitted("1", passes, passes),
  );
  assert.equal(count, 100);
});
