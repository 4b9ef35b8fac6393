import assert from "node:assert/strict";
import { test } from "node:test";
import type { LogEntry, NodeId } from "@quorate/wire";
import { APPLY_READ_ATTEMPTS, READ_RETRY_MS } from "../../src/driver/log-reads.ts";
import { ENTRY_OBJECT_BYTES, entrySizeBytes } from "../../src/raft/index.ts";
import { SnapshotCluster, type SnapshotClusterOptions } from "./snapshot-cluster.ts";

const TAIL_BYTES = 4000;

/** A cluster in which one follower has missed 100 writes, most of which have left memory. */
function withLaggard(options: SnapshotClusterOptions = {}) {
  const raft = { tailMaxBytes: TAIL_BYTES, trailingEntries: 1000, ...options.raft };
  const cluster = new SnapshotCluster(["n1", "n2", "n3"], { ...options, raft });
  for (const id of cluster.ids) cluster.start(id);
  const leader = cluster.leader();
  const [laggard = "", other = ""] = cluster.ids.filter((id) => id !== leader);
  cluster.write(1, 100);
  cluster.runFor(100);
  cluster.crash(laggard);
  for (let count = 0; count < 100; count++) cluster.write(1, 100);
  return { cluster, leader, laggard, other, driver: cluster.life(leader).driver };
}

function memoryBytes(cluster: SnapshotCluster, id: NodeId): number {
  const { driver } = cluster.life(id);
  let bytes = 0;
  for (let index = 1; index <= driver.view().commitIndex; index++) {
    const entry = driver.entryAt(index);
    if (entry !== null) bytes += entrySizeBytes(entry) + ENTRY_OBJECT_BYTES;
  }
  return bytes;
}

function inspect(cluster: SnapshotCluster, id: NodeId, fromIndex: number, toIndex: number) {
  const results: (readonly LogEntry[] | null)[] = [];
  cluster.life(id).driver.readEntries(fromIndex, toIndex, (entries) => results.push(entries));
  return results;
}

// Rules: 24
test("log reads: members keep only a tail, and healthy followers are served from it", () => {
  const { cluster, leader, other } = withLaggard({ raft: { inFlightMaxMessages: 1000 } });
  for (const id of [leader, other]) {
    assert.ok(memoryBytes(cluster, id) <= TAIL_BYTES && memoryBytes(cluster, id) > TAIL_BYTES / 2);
    assert.equal(cluster.disk(id).reads, 0);
  }
});

test("log reads: a follower catches up from the leader's disk, without a snapshot", () => {
  const { cluster, leader, laggard } = withLaggard();
  cluster.start(laggard);
  cluster.runUntilEqual(laggard);
  assert.ok(cluster.disk(leader).reads > 10);
  assert.deepEqual(cluster.told, []);
});

test("log reads: an entry stays in memory until it is durable, and until it is committed", () => {
  const { cluster, leader, other, driver } = withLaggard();
  cluster.isolated.add(other);
  const { lastLogIndex } = driver.view();
  for (let count = 0; count < 50; count++) driver.propose(Buffer.alloc(100), () => undefined);
  cluster.runFor(2000);
  assert.notEqual(driver.view().role, "leader");
  assert.notEqual(driver.entryAt(lastLogIndex + 1), null, `${leader} may yet have to truncate it`);

  const slow = withLaggard();
  slow.cluster.logDelayUs = 200_000;
  slow.cluster.start(slow.laggard);
  slow.cluster.runUntilEqual(slow.laggard);
  assert.deepEqual(slow.cluster.told, []);
});

test("log reads: a follower that applies slowly keeps its backlog on disk", () => {
  const { cluster, other } = withLaggard();
  const { driver } = cluster.life(other);
  driver.delayApplying(2000);
  cluster.write(1, 100);
  cluster.runFor(100);
  cluster.write(200, 100);
  cluster.runFor(100);
  assert.ok(driver.view().commitIndex - driver.lastApplied > 190);
  assert.ok(memoryBytes(cluster, other) <= TAIL_BYTES);
  assert.ok(cluster.disk(other).reads <= 2, "it reads only a little ahead");
  cluster.runUntilEqual(other);
});

test("log reads: a read that hangs delays neither heartbeats nor commits, and is not repeated", () => {
  const { cluster, leader, laggard, driver } = withLaggard();
  cluster.readDelayUs = () => 3_000_000;
  const { currentTerm } = driver.view();
  const readsBefore = cluster.disk(leader).reads;
  const life = cluster.start(laggard);
  cluster.runFor(2000);
  cluster.write(5, 100);
  assert.deepEqual([life.driver.view().leaderId, driver.view().currentTerm], [leader, currentTerm]);
  assert.equal(cluster.disk(leader).reads, readsBefore + 1);
  cluster.readDelayUs = () => 200;
  cluster.runUntilEqual(laggard);
});

test("log reads: a result is dropped if the log was compacted meanwhile", () => {
  const { cluster, laggard, driver } = withLaggard({ raft: { trailingEntries: 2 } });
  cluster.readDelayUs = () => 1_000_000;
  cluster.start(laggard);
  cluster.runFor(500);
  driver.takeSnapshot();
  cluster.runUntilEqual(laggard);
  cluster.runFor(1000);
  assert.ok(cluster.told.some((line) => line.startsWith(`${laggard}: installed`)));
  assert.ok(!cluster.told.some((line) => line.includes("unreadable")));
});

test("log reads: a result is dropped if the follower needs earlier entries by then", () => {
  const { cluster, leader, laggard } = withLaggard({ raft: { inFlightMaxMessages: 1000 } });
  const { process } = cluster.start(laggard);
  // The first results are lost on their way, while the next read is slow.
  cluster.loses = (_from, to, message) =>
    to === laggard && message.type === "AppendEntries" && (message.entries[0]?.index ?? 0) > 10;
  cluster.readDelayUs = () => (cluster.disk(leader).reads > 4 ? 500_000 : 200);
  process.after(400, () => (cluster.loses = () => false));
  cluster.runFor(450);
  cluster.readDelayUs = () => 200;
  cluster.runUntilEqual(laggard);
});

test("log reads: a result may arrive after its leader has lost office, or won it again", () => {
  for (const isReelected of [false, true]) {
    const { cluster, leader, laggard, other, driver } = withLaggard();
    cluster.readDelayUs = () => 2_000_000;
    cluster.start(laggard);
    cluster.runFor(500);
    driver.transferLeadership(other, () => undefined);
    cluster.runFor(500);
    if (isReelected) cluster.life(other).driver.transferLeadership(leader, () => undefined);
    cluster.runFor(500);
    assert.equal(cluster.leader(), isReelected ? leader : other);
    cluster.readDelayUs = () => 200;
    cluster.runUntilEqual(laggard);
  }
});

test("log reads: a snapshot overtakes the entries that were read for the state machine", () => {
  for (const readDelayUs of [200, 3_000_000]) {
    const { cluster, laggard, other, driver } = withLaggard({ raft: { trailingEntries: 2 } });
    cluster.start(laggard);
    cluster.runUntilEqual(laggard);
    cluster.readDelayUs = (id) => (id === other ? readDelayUs : 200);
    cluster.life(other).driver.delayApplying(2000);
    for (let count = 0; count < 50; count++) cluster.write(1, 100);
    cluster.isolated.add(other);
    for (let count = 0; count < 100; count++) cluster.write(1, 100);
    driver.takeSnapshot();
    cluster.runFor(100);
    cluster.isolated.clear();
    cluster.runUntil("an install", () => cluster.told.some((line) => line.includes("installed")));
    cluster.life(other).driver.delayApplying(3500);
    for (let count = 0; count < 50; count++) cluster.write(1, 100);
    cluster.readDelayUs = () => 200;
    cluster.runUntilEqual(other);
  }
});

for (const reader of ["a follower", "the state machine"]) {
  test(`log reads: entries that do not begin where ${reader} now stands are read again`, (t) => {
    const { cluster, leader, laggard, other } = withLaggard();
    const disk = cluster.disk(reader === "a follower" ? leader : other);
    const read = disk.read.bind(disk);
    const reads = t.mock.method(disk, "read");
    reads.mock.mockImplementationOnce((fromIndex, toIndex) => read(fromIndex + 1, toIndex + 1));
    if (reader === "the state machine") cluster.crash(other);
    const restarted = reader === "a follower" ? laggard : other;
    cluster.start(restarted);
    cluster.runUntilEqual(restarted);
    const [first, second] = reads.mock.calls.map((call) => call.arguments[0]);
    assert.equal(second, first ?? assert.fail());
    for (const { message } of cluster.sent) {
      if (message.type !== "AppendEntries" || message.entries.length === 0) continue;
      assert.equal(message.entries[0]?.index, message.prevLogIndex + 1);
    }
  });
}

for (const isCovered of [false, true]) {
  test(`log reads: a snapshot replaces a damaged entry ${isCovered ? "before" : "after"} the last one`, () => {
    const { cluster, leader, laggard, driver } = withLaggard();
    if (isCovered) driver.takeSnapshot();
    cluster.runFor(100);
    cluster.disk(leader).damagedIndex = 30;
    cluster.start(laggard);
    cluster.runUntilEqual(laggard);
    assert.ok(cluster.told.includes(`${leader}: unreadable 30`));
    assert.ok(cluster.told.some((line) => line.startsWith(`${laggard}: installed`)));
    assert.equal(driver.view().firstLogIndex, 31);
  });
}

test("log reads: an entry that has another term or size on disk is never sent", () => {
  for (const difference of [{ term: 99 }, { data: Buffer.alloc(7) }]) {
    const { cluster, leader, laggard } = withLaggard();
    const disk = cluster.disk(leader);
    const entries = disk.recovered.entries.map((entry) =>
      entry.index === 30 ? { ...entry, ...difference } : entry,
    );
    disk.recovered = { ...disk.recovered, entries };
    cluster.start(laggard);
    cluster.runUntilEqual(laggard);
    assert.ok(cluster.told.includes(`${leader}: unreadable 30`));
  }
});

test("log reads: a node retries an unapplied entry, and stops if it stays unreadable", () => {
  for (const heals of [true, false]) {
    const { cluster, other } = withLaggard();
    cluster.runFor(200);
    cluster.crash(other);
    cluster.disk(other).damagedIndex = 30;
    const { driver } = cluster.start(other);
    cluster.runFor((APPLY_READ_ATTEMPTS - 2) * READ_RETRY_MS);
    assert.equal(driver.lastApplied, 29);
    if (heals) {
      cluster.disk(other).damagedIndex = null;
      cluster.runUntilEqual(other);
    } else assert.throws(() => cluster.runFor(3 * READ_RETRY_MS), /entry 30 is damaged/u);
  }
});

test("log reads: an unapplied entry that differs on disk stops the node as damage, not as a bug", () => {
  const { cluster, other } = withLaggard();
  cluster.runFor(200);
  cluster.crash(other);
  cluster.start(other);
  const disk = cluster.disk(other);
  const entries = disk.recovered.entries.map((entry) =>
    entry.index === 30 ? { ...entry, term: 99 } : entry,
  );
  disk.recovered = { ...disk.recovered, entries };
  assert.throws(() => cluster.runFor(2 * APPLY_READ_ATTEMPTS * READ_RETRY_MS), {
    name: "StorageError",
    message: /entry 30 with another term/u,
  });
});

test("log reads: a node that has withdrawn stays up, and takes no snapshot", () => {
  const { cluster, other } = withLaggard();
  cluster.runFor(200);
  cluster.crash(other);
  cluster.disk(other).damagedIndex = 30;
  const { driver } = cluster.start(other);
  cluster.runFor(4 * READ_RETRY_MS);
  driver.withdraw();
  cluster.runFor(2 * APPLY_READ_ATTEMPTS * READ_RETRY_MS);
  assert.equal(driver.lastApplied, 29);

  cluster.disk(other).damagedIndex = 10;
  const results = inspect(cluster, other, 10, 10);
  cluster.runFor(1000);
  assert.deepEqual([results, driver.view().snapshotIndex], [[null], 0]);
});

test("log reads: inspections take turns at the disk, and need none for the tail", () => {
  const { cluster, leader, driver } = withLaggard({ raft: { inFlightMaxMessages: 1000 } });
  const disk = cluster.disk(leader);
  const { lastLogIndex } = driver.view();
  assert.deepEqual(inspect(cluster, leader, lastLogIndex, lastLogIndex), [
    disk.recovered.entries.slice(-1),
  ]);
  disk.damagedIndex = 10;
  const failing = inspect(cluster, leader, 5, 20);
  const whole = inspect(cluster, leader, 11, lastLogIndex);
  assert.equal(disk.reads, 1);
  cluster.runFor(10);
  assert.deepEqual([failing, whole], [[null], [disk.recovered.entries.slice(10)]]);
  const interrupted = inspect(cluster, leader, 11, 20);
  void driver.stop();
  assert.deepEqual(interrupted, [null]);
});
