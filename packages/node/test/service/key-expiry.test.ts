import assert from "node:assert/strict";
import { test } from "node:test";
import type { LeaseId, Operation, Transaction } from "@quorate/wire";
import { durationId, EXPIRY_MAX_MS, expiryId } from "@quorate/wire";
import type { KvResult } from "../../src/kv/commands/kv-result.ts";
import type { StoreLevel } from "../../src/kv/primitives/features.ts";
import { GRACE_MAX_MS } from "../../src/service/writes/outages.ts";
import { viewOf } from "../model/checkers/view-of.ts";
import { bytes, Leader, LIMITS } from "./housekeeping-leader.ts";

function leaderAt(level: StoreLevel = 15): Leader {
  return new Leader(undefined, { ...LIMITS, maxBytes: 1e9, historyBytes: 1e9 }, undefined, level);
}

function putStep(key: string, lease: LeaseId): Operation {
  const flags = { ignoreValue: false, ignoreLease: false, prevKv: false };
  return { kind: "put", key: bytes(key), value: bytes("v"), lease, ...flags };
}

function transactionOf(...success: Operation[]): Transaction {
  return { compare: [], success, failure: [] };
}

function put(leader: Leader, key: string, ttlMs: number): KvResult | undefined {
  const transaction = transactionOf(putStep(key, durationId(ttlMs)));
  leader.proposer.propose({ kind: "txn", transaction }, null, () => undefined);
  return leader.results.at(-1);
}

const has = (leader: Leader, key: string): boolean => leader.store.get(bytes(key)) !== null;

/** The leader's disk takes nothing for `durationMs`. */
function stall(leader: Leader, durationMs: number): void {
  leader.hasRoom = false;
  leader.clock.pass(durationMs);
  leader.hasRoom = true;
  leader.step("leader");
}

test("key expiry: a key goes within a check of its time, and an idle leader writes nothing for it", () => {
  const leader = leaderAt();
  put(leader, "token", 20_000);
  leader.clock.pass(2000);
  const entryCount = leader.results.length;
  leader.clock.pass(17_999);
  assert.equal(leader.results.length, entryCount);
  assert.ok(has(leader, "token"));
  leader.clock.pass(251);
  assert.ok(!has(leader, "token"));
});

test("key expiry: the leader dates every TTL of a batch, at any depth and in either branch", () => {
  const leader = leaderAt();
  const nested = { kind: "txn", ...transactionOf(putStep("nested", durationId(3000))) } as const;
  const unmet = {
    key: bytes("none"),
    rangeEnd: bytes(""),
    target: "version",
    result: "equal",
    operand: 9,
  } as const;
  const changes = [
    transactionOf(putStep("guarded", durationId(2000))),
    { compare: [unmet], success: [], failure: [nested] },
    transactionOf(putStep("exact", expiryId(5)), putStep("far", durationId(EXPIRY_MAX_MS))),
  ].map((transaction) => ({ kind: "txn", transaction, session: null, clusterTimeMs: 0 }) as const);
  leader.proposer.propose({ kind: "changes", changes }, null, () => undefined);
  const nowMs = leader.keyExpiry.startMs();
  assert.deepEqual(
    ["guarded", "nested", "exact", "far"].map((key) => leader.store.read(bytes(key))?.expiresAtMs),
    [nowMs + 2000, nowMs + 3000, 5, EXPIRY_MAX_MS],
  );
});

test("key expiry: below data format 16, a TTL is a lease that does not exist", () => {
  const result = put(leaderAt(14), "token", 2000);
  assert.equal(result?.kind === "refusal" && result.refusal.code, "leaseNotFound");
});

test("key expiry: the entries of a backlog follow each other at once", () => {
  const leader = leaderAt();
  for (let write = 0; write < 250; write++) {
    const steps = Array.from({ length: 100 }, (_, at) => putStep(`${write}/${at}`, expiryId(1)));
    leader.do({ kind: "txn", transaction: transactionOf(...steps) });
  }
  leader.clock.pass(260);
  assert.deepEqual([leader.store.keyCount, leader.store.revision], [0, 253]);
});

test("key expiry: an outage counts against a TTL, but its grace period lets a heartbeat survive", () => {
  const leader = leaderAt();
  for (const key of ["heartbeat", "token"]) put(leader, key, 3000);
  stall(leader, 20_000);
  leader.clock.pass(GRACE_MAX_MS - 500);
  assert.ok(has(leader, "heartbeat") && has(leader, "token"));
  put(leader, "heartbeat", 3000);
  leader.clock.pass(1000);
  assert.deepEqual([has(leader, "heartbeat"), has(leader, "token")], [true, false]);
});

test("key expiry: a successor goes on with a grace period that the log shows", () => {
  const leader = leaderAt();
  put(leader, "token", 2000);
  stall(leader, 20_000);
  leader.clock.pass(3000);
  // Only the leader that has seen the outage remembers it.
  leader.clusterClock.lastStall = null;
  leader.clock.pass(3000);
  assert.ok(has(leader, "token"));
});

test("key expiry: a stall that leases get no grace period for spares the keys that came due in it", () => {
  const leader = leaderAt();
  put(leader, "other", 600_000);
  for (let count = 0; count < 3; count++) {
    stall(leader, 1000);
    leader.clock.pass(3000);
  }
  put(leader, "heartbeat", 2000);
  stall(leader, 3000);
  leader.clock.pass(5000);
  assert.ok(has(leader, "heartbeat"));
  leader.clock.pass(2000);
  assert.ok(!has(leader, "heartbeat"));
});

test("key expiry: keys expire even if one stall follows another", () => {
  const leader = leaderAt();
  put(leader, "token", 2000);
  for (let count = 0; count < 15; count++) {
    stall(leader, 2000);
    leader.clock.pass(500);
  }
  assert.ok(!has(leader, "token"));
});

test("key expiry: an outage without expiring keys delays none that are put afterwards", () => {
  const leader = leaderAt();
  stall(leader, 20_000);
  put(leader, "token", 2000);
  leader.clock.pass(2250);
  assert.ok(!has(leader, "token"));
});

test("key expiry: a successor grants a grace period if it finds a key overdue, and otherwise none", () => {
  for (const [silenceMs, isSpared] of [
    [2300, false],
    [4000, true],
  ] as const) {
    const leader = leaderAt();
    put(leader, "heartbeat", 2000);
    // Its predecessor sends heartbeats until the end, but no entry.
    const following = viewOf({ role: "follower", leaderId: "n2", currentTerm: 1, lastLogTerm: 1 });
    leader.housekeeper.onStep(following, following);
    leader.clock.pass(silenceMs);
    Object.assign(leader.live, { currentTerm: 2 });
    leader.step("leader", 0, 2);
    leader.housekeeper.onApplied({ index: 9, term: 2, kind: "noop", data: bytes("") }, null);
    leader.clock.pass(500);
    assert.equal(has(leader, "heartbeat"), isSpared);
  }
});

test("key expiry: a heartbeat survives a pause that only a step of the wall clock shows", () => {
  const leader = leaderAt();
  for (const key of ["heartbeat", "token"]) put(leader, key, 30_000);
  leader.clock.pass(1000);
  leader.wallOffsetMs += 600_000;
  leader.clock.pass(GRACE_MAX_MS - 500);
  assert.ok(has(leader, "heartbeat") && has(leader, "token"));
  put(leader, "heartbeat", 30_000);
  leader.clock.pass(1000);
  assert.deepEqual([has(leader, "heartbeat"), has(leader, "token")], [true, false]);
});

test("key expiry: a small step of the wall clock, or one without expiring keys, delays no key", () => {
  const leader = leaderAt();
  leader.clock.pass(1000);
  leader.wallOffsetMs += 600_000;
  leader.clock.pass(1000);
  put(leader, "token", 2000);
  leader.clock.pass(1000);
  leader.wallOffsetMs += 500;
  leader.clock.pass(750);
  assert.ok(!has(leader, "token"));
});

test("key expiry: a time has ended only once no key up to it remains", () => {
  const leader = leaderAt();
  const { keyExpiry } = leader;
  const timeMs = keyExpiry.startMs() + 2100;
  put(leader, "token", 2100);
  assert.equal(keyExpiry.remainingMs(timeMs), 2100);
  leader.clock.pass(2100);
  assert.deepEqual([keyExpiry.remainingMs(timeMs), keyExpiry.remainingMs(timeMs - 1)], [0, null]);
  leader.clock.pass(250);
  assert.equal(keyExpiry.remainingMs(timeMs), null);
});
