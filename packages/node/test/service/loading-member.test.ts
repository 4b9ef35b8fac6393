/* A member between the discard of its old store and the end of a snapshot's load. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClientReply } from "@quorate/wire";
import { expiryId } from "@quorate/wire";
import { Code } from "@quorate/wire/etcd";
import type { Backend } from "../../src/api/etcd/backend.ts";
import { withHeldView } from "../../src/api/etcd/services/kv/held-view.ts";
import type { Action } from "../../src/kv/access/required-permissions.ts";
import { NEWEST_LEVEL } from "../../src/kv/primitives/features.ts";
import { InvariantError } from "../../src/raft/index.ts";
import type { NodeAssembly } from "../../src/server/node-assembly.ts";
import { SnapshotSize } from "../../src/service/disk/snapshot-size.ts";
import type { UnaryRequest } from "../../src/service/request-router.ts";
import { BatchReads } from "../../src/service/state-machine/batch-reads.ts";
import { WatchedStore } from "../etcd-api/watched-store.ts";
import { bytes, readAll, restoreInto, storeAt } from "../kv/store-under-test.ts";
import type { StoreUnderTest } from "../kv/store-under-test.ts";
import { only, put, read, remove, unconditional } from "../limits/operations.ts";
import { viewOf } from "../model/checkers/view-of.ts";
import { SecuredStore, user } from "../security/secured-store.ts";
import { SimClock } from "../server/sim-clock.ts";
import { testNode } from "../server/test-node.ts";
import { contextOf } from "./context-of.ts";
import { Leader } from "./housekeeping-leader.ts";

const KEY = bytes("k");
const EVERYTHING = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
const HISTORY = { fromRevision: 0, toRevision: 0, limit: 10, isOldestFirst: false, cursor: null };
const EXPIRES_AT_MS = 1_800_000_000_000;
const NO_LISTENER = { onRetained: () => undefined, onLost: () => undefined };

/** It has history that awaits the sweep, a key on a lease, and a key with an expiry time. */
function filledStore(): StoreUnderTest {
  const store = storeAt(NEWEST_LEVEL);
  store.apply({ kind: "leaseGrant", leaseId: "7", ttlMs: 60_000 });
  const leased = put(bytes("leased"), KEY, { lease: "7" });
  const expiring = put(bytes("expiring"), KEY, { lease: expiryId(EXPIRES_AT_MS) });
  store.apply({ kind: "txn", transaction: unconditional(leased, expiring) });
  for (const value of ["1", "2", "3"]) store.put("k", value);
  store.machine.holdChanges(0);
  store.apply({ kind: "compact", revision: 3 });
  return store;
}

/** Discards the store's keys, and returns a function that loads them again. */
function beginLoad({ machine }: Pick<StoreUnderTest, "machine">): () => void {
  const snapshot = readAll(machine.snapshot());
  machine.discard();
  return () => restoreInto(machine, snapshot);
}

/** A leader whose read barriers pass at once, so that only the load can stop a request. */
class Member {
  readonly store = filledStore();
  readonly clock = new SimClock();
  proposalCount = 0;
  readonly node: NodeAssembly = testNode({
    store: this.store.machine,
    clock: this.clock,
    view: () => viewOf({ role: "leader", origin: { id: "o", founders: [] } }),
    driver: {
      lastApplied: this.store.index,
      termAt: () => 1,
      readIndex: (done) => done({ kind: "ready", readIndex: 0, appliedIndex: 0 }),
      propose: () => void (this.proposalCount += 1),
    },
  });

  /** The error's code, or the reply's type. */
  ask(request: UnaryRequest): string | undefined {
    const replies: ClientReply[] = [];
    this.node.service.estimateReplyBytes(request);
    this.node.service.handle(request, contextOf(), (reply) => replies.push(reply));
    this.clock.pass(1);
    return replies[0]?.type === "ErrorReply" ? replies[0].code : replies[0]?.type;
  }
}

test("a discarded store frees its memory, keeps its totals, and never looks empty", () => {
  const { machine } = filledStore();
  const { history, parts } = machine;
  const view = machine.openView(NO_LISTENER);
  const totals = (): unknown[] => [
    [machine.revision, machine.keyCount, machine.payloadBytes, machine.stateHash()],
    [machine.leaseCount, machine.expiringKeyCount, machine.earliestExpiryMs],
  ];
  const before = totals();
  const finishLoad = beginLoad({ machine });

  assert.equal(machine.reservedBytes, 0);
  assert.equal(parts.leases.keySlotsOf("7").size, 0);
  assert.deepEqual(totals(), before);
  assert.equal(view.loss, "replaced");
  for (const readKeys of [
    () => machine.get(KEY),
    () => machine.readRange(read(EVERYTHING)),
    () => machine.leaseKeys("7"),
    () => machine.view(),
    () => machine.openView(NO_LISTENER),
    () => machine.changes.placeOf(1),
    () => machine.eventAt(machine.changes.start, false),
    // Readers that were handed the store before.
    () => history.list({ ...HISTORY, ...EVERYTHING }),
    () => parts.versions.find(KEY),
    () => parts.versions.visitRuns(KEY, null, () => true),
  ]) {
    assert.throws(readKeys, InvariantError, String(readKeys));
  }

  finishLoad();
  assert.deepEqual(totals(), before);
  assert.deepEqual(machine.get(KEY)?.value, bytes("3"));
  assert.deepEqual(machine.leaseKeys("7"), [bytes("leased")]);
});

test("a loading member refuses every read of its keys with behind, and serves it afterwards", () => {
  const member = new Member();
  const freshness = { requestId: 1, maxStalenessMs: null, minRevision: 0 };
  const requests: UnaryRequest[] = [
    ...(["stale", "linearizable"] as const).flatMap((consistency): UnaryRequest[] => [
      { type: "Get", key: KEY, consistency, ...freshness },
      { type: "Range", ...read(EVERYTHING), consistency, ...freshness },
      { type: "OpenBackup", requestId: 1, isStale: consistency === "stale" },
    ]),
    { type: "History", requestId: 1, ...HISTORY, ...EVERYTHING },
    { type: "LeaseTimeToLive", requestId: 1, leaseId: "7", keys: true },
  ];
  const finishLoad = beginLoad(member.store);
  for (const request of requests) assert.equal(member.ask(request), "behind", request.type);
  finishLoad();
  for (const request of requests) assert.equal(member.ask(request), `${request.type}Reply`);
});

test("a loading member reports its status, and does its chores", () => {
  const member = new Member();
  const { machine } = member.store;
  const { revision, stateHash, storeBytes } = member.node.status();
  beginLoad(member.store);
  assert.partialDeepStrictEqual(member.node.status(), { revision, stateHash, storeBytes });
  assert.equal(new SnapshotSize(machine).countNextBatch(), false);
  assert.equal(machine.sweep(), false);
  assert.equal(machine.isFreeing, false);
});

test("a loading leader takes no write until it can judge it", () => {
  const member = new Member();
  const transaction = unconditional(remove(only(KEY), true));
  const request = { type: "Txn", requestId: 1, session: null, transaction } as const;
  const finishLoad = beginLoad(member.store);
  assert.equal(member.ask(request), "notReady");
  assert.equal(member.proposalCount, 0);
  finishLoad();
  assert.equal(member.ask(request), undefined);
  assert.ok(member.proposalCount > 0);
});

test("a loading leader's housekeeper waits, and compacts afterwards", () => {
  const leader = new Leader();
  for (let count = 0; count < 200; count++) leader.put("a", "x".repeat(99));
  const finishLoad = beginLoad({ machine: leader.store });
  leader.clock.pass(10_000);
  assert.equal(leader.store.compactRevision, -1);
  finishLoad();
  leader.clock.pass(10_000);
  assert.ok(leader.store.compactRevision > 0);
});

test("a batch of handlers is void if it has read during a load", () => {
  const member = new Member();
  const commands = { ttlStartMs: 0 } as ConstructorParameters<typeof BatchReads>[1];
  const batches = [new BatchReads(member.node, commands), new BatchReads(member.node, undefined)];
  const finishLoad = beginLoad(member.store);
  for (const batch of batches) assert.equal(batch.readKeys([]), null);
  finishLoad();
  for (const batch of batches) {
    assert.equal(batch.readKeys([]), null);
    assert.equal(batch.hasFailed, true);
  }
});

test("a loading member decides no permission that depends on a lease's keys, but all others", () => {
  const store = new SecuredStore();
  store.addUser("ann", ["readwrite", "a..b"]);
  store.apply(user("ann"), { kind: "leaseGrant", leaseId: "7", ttlMs: 60_000 });
  const rights = store.machine.access.rightsOf(user("ann")) ?? assert.fail("no rights");
  const verdict = (action: Action): string =>
    store.machine.refuseAction(rights, action)?.code ?? "allowed";
  beginLoad(store);
  assert.equal(verdict({ kind: "leaseRevoke", leaseId: "7" }), "behind");
  assert.equal(verdict({ kind: "leases" }), "behind");
  assert.equal(verdict({ kind: "leaseKeepAlive", leaseIds: ["7"] }), "allowed");
  assert.equal(verdict({ kind: "leaseRevoke", leaseId: "8" }), "allowed");
  assert.equal(verdict({ kind: "get", key: bytes("a") }), "allowed");
  assert.equal(verdict({ kind: "get", key: bytes("b") }), "permissionDenied");
});

test("etcd API: a loading member opens no view, and says Unavailable", async () => {
  const member = new Member();
  const { store, service } = member.node;
  const backend = { parts: { store, service, payloadMaxBytes: () => 1e6 } } as unknown as Backend;
  const readRevision = (): Promise<number> =>
    withHeldView(backend, (view) => Promise.resolve(view.revision));
  const finishLoad = beginLoad(member.store);
  await assert.rejects(readRevision(), { code: Code.unavailable, message: /loading a snapshot/u });
  finishLoad();
  assert.equal(await readRevision(), 4);
});

test("watches wait during a load, report no progress, and then miss nothing", () => {
  const leader = new WatchedStore();
  const follower = new WatchedStore();
  const early = follower.open();
  early.create("k");
  assert.deepEqual(early.lines(), ["0@1 created"]);
  for (const value of ["1", "2"]) leader.put("k", bytes(value));
  // This change is not dispatched yet when the store goes.
  follower.put("k", bytes("1"));
  follower.machine.discard();

  const late = follower.open();
  late.create("k", { startRevision: 2 });
  for (const client of [early, late]) client.requestProgress();
  follower.clock.pass(20_000);
  assert.deepEqual(early.lines(), []);
  assert.deepEqual(late.lines(), ["0@2 created"]);

  restoreInto(follower.machine, readAll(leader.machine.snapshot()));
  follower.hub.onSnapshotRestored();
  for (const client of [early, late]) {
    assert.deepEqual(client.lines(), ["0@3 put k=1, put k=2", "-1@3"]);
  }
});
