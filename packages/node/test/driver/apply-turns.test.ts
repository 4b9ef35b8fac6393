import assert from "node:assert/strict";
import { test } from "node:test";
import type { LogEntry } from "@quorate/wire";
import { EntryApplier } from "../../src/driver/entry-applier.ts";
import { PendingProposals } from "../../src/driver/pending-proposals.ts";
import { PendingReads } from "../../src/driver/pending-reads.ts";
import { encodeCommand } from "../../src/kv/commands/command-codec.ts";
import type { KvCommand } from "../../src/kv/commands/kv-command.ts";
import type { KvResult } from "../../src/kv/commands/kv-result.ts";
import { NEWEST_LEVEL } from "../../src/kv/primitives/features.ts";
import { KvStateMachine } from "../../src/kv/kv-state-machine.ts";
import { WORK_BUDGET_PER_TURN } from "../../src/ports/work.ts";
import { UNAPPLIED_MAX_BYTES } from "../../src/raft/append-entries.ts";
import { RAFT_DEFAULTS } from "../../src/raft/index.ts";
import { readAll, restoreInto } from "../kv/store-under-test.ts";
import {
  unconditional,
  first,
  inBatches,
  keyAt,
  MIB,
  NO_BYTES,
  put,
  read,
  remove,
  times,
} from "../limits/operations.ts";
import { Bench } from "./driver-bench.ts";
import { SnapshotCluster } from "./snapshot-cluster.ts";

const UPGRADE: KvCommand = { kind: "upgrade", level: NEWEST_LEVEL };
const KEYS = 10_000;
const SCAN: KvCommand = {
  kind: "txn",
  transaction: unconditional(...times(5, () => read(first("k", KEYS), { countOnly: true }))),
};

function loadCommands(make = (at: number) => put(keyAt("k", at))): KvCommand[] {
  return inBatches(times(KEYS, make), 500).map((transaction) => ({ kind: "txn", transaction }));
}

function entriesOf(commands: readonly KvCommand[], from = 1, clusterTimeMs = 0): LogEntry[] {
  return commands.map((command, at) => {
    const data = encodeCommand(command, { clusterTimeMs, session: null });
    return { index: from + at, term: 1, kind: "command", data };
  });
}

function createApplier(
  stateMachine: KvStateMachine,
  onAppliedPart = (): void => undefined,
): EntryApplier<KvResult> {
  const waiting = {
    proposals: new PendingProposals<KvResult>(1),
    memberChanges: new PendingProposals<null>(1),
    reads: new PendingReads(),
  };
  const observer = { onStep: () => undefined, onAppliedPart };
  return new EntryApplier({ ...waiting, stateMachine, observer, onApplied: () => undefined }, 0);
}

/** Returns the work of each turn. */
function applyAll(
  applier: EntryApplier<KvResult>,
  machine: KvStateMachine,
  entries: LogEntry[],
): number[] {
  const turns: number[] = [];
  do {
    const { work } = machine;
    applier.applyBatch(turns.length === 0 ? entries : [], null);
    turns.push(machine.work - work);
  } while (applier.hasBacklog);
  return turns;
}

/** 10,000 leases with a key each, which end within 2 to 7 s. */
const LEASED = entriesOf([
  UPGRADE,
  ...times(KEYS, (at): KvCommand => ({
    kind: "leaseGrant",
    leaseId: (at + 1).toString(16),
    ttlMs: 2000 + ((at * 7919) % 5000),
  })),
  ...loadCommands((at) => put(keyAt("k", at), NO_BYTES, { lease: (at + 1).toString(16) })),
]);
const EXPIRY = entriesOf(
  [{ kind: "maintain", compactRevision: 0, check: null }],
  LEASED.length + 1,
  6500,
);

test("RaftDriver: yields to the event loop while applying entries that scan many keys", () => {
  const bench = new Bench(["n1"]);
  const { driver, machine } = bench;
  bench.leadAlone();
  const commit = (commands: readonly KvCommand[]): void => {
    for (const command of commands) driver.propose(encodeCommand(command), () => undefined);
    bench.runToPersist();
    bench.storage.finish();
  };
  commit([UPGRADE, ...loadCommands()]);
  bench.runFor(5);
  commit(times(100, () => SCAN));
  const { commitIndex } = driver.view();
  let readAt = 0;
  driver.readIndex(() => (readAt = driver.lastApplied));
  let turns = 0;
  while (driver.lastApplied < commitIndex) {
    const { work } = machine;
    bench.scheduler.runNext();
    assert.ok(
      machine.work - work < 1.5 * WORK_BUDGET_PER_TURN,
      `${machine.work - work} in one iteration`,
    );
    assert.equal(driver.view().lastApplied, driver.lastApplied);
    if (machine.work > work) turns += 1;
  }
  assert.ok(turns >= 20, `${turns} iterations`);
  commit([SCAN]);
  bench.runFor(5);
  assert.equal(readAt, commitIndex);
  assert.equal(driver.lastApplied, commitIndex + 1);
});

test("RaftDriver: a slow follower's backlog of unapplied entries stays bounded", () => {
  const cluster = new SnapshotCluster(["n1", "n2", "n3"]);
  for (const id of cluster.ids) cluster.start(id);
  const leaderId = cluster.leader();
  const leader = cluster.life(leaderId).driver;
  const slowId = leaderId === "n1" ? "n2" : "n1";
  const slow = cluster.life(slowId);
  cluster.turnUs = (id) => (id === slowId ? 1000 : 0);
  const pace = { work: 0, prepare: () => (pace.work += WORK_BUDGET_PER_TURN) > 0 };
  Object.defineProperty(slow.machine, "work", { get: () => pace.work });
  Object.assign(slow.machine, { prepare: () => pace.prepare() });
  const { currentTerm } = leader.view();
  const data = new Uint8Array(MIB);
  for (let count = 0; count < 150; count++) {
    leader.propose(data, (outcome) => assert.equal(outcome.kind, "applied"));
    cluster.runFor(5);
  }
  assert.equal(leader.lastApplied, leader.view().lastLogIndex);
  const heldBytes = MIB * (slow.driver.view().lastLogIndex - slow.driver.lastApplied);
  const boundBytes = UNAPPLIED_MAX_BYTES + RAFT_DEFAULTS.inFlightMaxBytes + 4 * MIB;
  assert.ok(heldBytes > UNAPPLIED_MAX_BYTES && heldBytes <= boundBytes, `${heldBytes / MIB} MiB`);
  pace.prepare = () => false;
  cluster.runUntil("it has caught up", () => slow.driver.lastApplied === leader.lastApplied);
  assert.equal(leader.view().currentTerm, currentTerm);
});

test("EntryApplier: installing a snapshot discards the backlog of unapplied entries", () => {
  const machine = new KvStateMachine();
  const applier = createApplier(machine);
  applier.applyBatch(entriesOf([UPGRADE, ...loadCommands(), ...times(20, () => SCAN)]), null);
  assert.ok(applier.hasBacklog);
  applier.onSnapshotInstallStarted(100, null);
  assert.ok(!applier.hasBacklog);
});

test("EntryApplier: expiring many leases in steps gives the same state as expiring them all at once", () => {
  const [whole, parts] = [new KvStateMachine(), new KvStateMachine()];
  for (const entry of LEASED) whole.apply(entry);
  const hashBefore = whole.stateHash();
  const revisions: number[] = [];
  const applier = createApplier(parts, () => {
    revisions.push(parts.revision);
    assert.equal(parts.stateHash(), hashBefore, "members compare hashes by applied index");
    const copy = new KvStateMachine();
    const view = parts.view();
    restoreInto(copy, readAll(view), 65_536);
    assert.equal(copy.stateHash(), parts.viewHash(), "a backup carries the hash of its contents");
  });
  applyAll(applier, parts, LEASED);
  const turns = applyAll(applier, parts, EXPIRY);
  for (const entry of EXPIRY) whole.apply(entry);
  assert.ok(Math.max(...turns) < 1.5 * WORK_BUDGET_PER_TURN && revisions.length > 3, turns.join());
  assert.ok(whole.leaseCount > 0 && whole.leaseCount < KEYS / 2 && !parts.isMidEntry);
  assert.equal(parts.stateHash(), whole.stateHash());
  const keysOf = (machine: KvStateMachine): string[] =>
    times(machine.changes.end, (at) => Buffer.from(machine.changedKeyAt(at)).toString());
  assert.deepEqual(keysOf(parts), keysOf(whole));
  const ends = keysOf(whole)
    .slice(KEYS)
    .map((key) => (Number(key.slice(2)) * 7919) % 5000);
  assert.deepEqual(
    ends,
    ends.toSorted((a, b) => a - b),
  );
});

test("EntryApplier: when cleanup of old key versions falls behind, it catches up in small steps before the next entry is applied", () => {
  const machine = new KvStateMachine();
  const applier = createApplier(machine);
  const before = entriesOf([
    UPGRADE,
    ...loadCommands(),
    ...loadCommands(),
    ...loadCommands(),
    { kind: "compact", revision: 60 },
  ]);
  applyAll(applier, machine, before);
  const removal: KvCommand = { kind: "txn", transaction: unconditional(remove(first("k", KEYS))) };
  applyAll(applier, machine, entriesOf([removal], before.length + 1));
  assert.ok(machine.isSweepBehind);
  const turns = applyAll(applier, machine, entriesOf([SCAN], before.length + 2));
  assert.ok(!machine.isSweepBehind && turns.length > 1, turns.join());
});

test("EntryApplier: yields to the event loop more often when application commands are slow", () => {
  const turnsAt = (costMs: number): number => {
    let nowMs = 0;
    const apply = (): Uint8Array => {
      nowMs += costMs;
      return NO_BYTES;
    };
    const machine = new KvStateMachine(
      { apply, save: () => NO_BYTES, load: () => undefined },
      { nowMs: () => nowMs },
    );
    const commands = times(100, (): KvCommand => ({ kind: "application", command: NO_BYTES }));
    return applyAll(createApplier(machine), machine, entriesOf([UPGRADE, ...commands])).length;
  };
  assert.deepEqual([0.01, 8, 50].map(turnsAt), [1, 50, 100]);
});
