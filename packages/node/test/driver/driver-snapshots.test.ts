import assert from "node:assert/strict";
import { test } from "node:test";
import type { InstallSnapshot, NodeId } from "@quorate/wire";
import { SeededRandom } from "@quorate/wire/random";
import type { SnapshotClusterOptions } from "./snapshot-cluster.ts";
import { SnapshotCluster } from "./snapshot-cluster.ts";

const KIB = 1024;

/** Three nodes, one of which was down during enough writes to trigger a snapshot. */
function withStraggler(options: SnapshotClusterOptions = {}): {
  cluster: SnapshotCluster;
  leader: NodeId;
  straggler: NodeId;
} {
  const { stragglers, ...rest } = withStragglers(1, options);
  const [straggler] = stragglers;
  assert.ok(straggler !== undefined);
  return { straggler, ...rest };
}

/** As {@link withStraggler}, after the straggler has restarted and the first piece was sent. */
function withTransfer(options: SnapshotClusterOptions): ReturnType<typeof withStraggler> {
  const scene = withStraggler(options);
  scene.cluster.start(scene.straggler);
  scene.cluster.runUntil("a piece", () => sentChunks(scene.cluster).length > 0);
  return scene;
}

/** A majority of nodes, and `count` others that are down since before a snapshot's worth of writes. */
function withStragglers(
  count: number,
  options: SnapshotClusterOptions = {},
): { cluster: SnapshotCluster; leader: NodeId; stragglers: readonly NodeId[] } {
  const ids = Array.from({ length: 2 * count + 1 }, (_, offset) => `n${offset + 1}`);
  const cluster = new SnapshotCluster(ids, { snapshotLogBytes: 1024 * KIB, ...options });
  for (const id of cluster.ids) cluster.start(id);
  const leader = cluster.leader();
  const stragglers = ids.filter((id) => id !== leader).slice(-count);
  cluster.write(1, 10);
  for (const straggler of stragglers) {
    cluster.runUntilEqual(straggler);
    cluster.crash(straggler);
  }
  cluster.write(40, 50 * KIB);
  cluster.runUntil("a snapshot", () => cluster.life(leader).driver.view().snapshotIndex > 0);
  cluster.runFor(50);
  cluster.sent.length = 0;
  cluster.told.length = 0;
  return { cluster, leader, stragglers };
}

/**
 * The state is larger than the log's limit, and writes arrive at three quarters of the snapshot
 * send rate.
 */
const BUSY = {
  snapshotLogBytes: 256 * KIB,
  stateMaxBytes: 2048 * KIB,
  bytesPerSecond: 1024 * KIB,
};

/** Starts two nodes, the second once the first is being sent a snapshot. */
function startInOrder(cluster: SnapshotCluster, ids: readonly NodeId[]): readonly [NodeId, NodeId] {
  const [first, second] = ids;
  assert.ok(first !== undefined && second !== undefined);
  cluster.start(first);
  cluster.runUntil("a piece", () => sentChunks(cluster).length > 0);
  cluster.start(second);
  return [first, second];
}

/** Writes 50 KiB after each pause until `ids` have applied what the leader has: 300 times at most. */
function writeUntilCaughtUp(
  cluster: SnapshotCluster,
  ids: readonly NodeId[],
  { pauseMs = 65 }: { pauseMs?: number } = {},
): void {
  const { driver } = cluster.life(cluster.leader());
  const isLevel = (id: NodeId): boolean =>
    cluster.life(id).driver.lastApplied === driver.lastApplied;
  for (let written = 0; !ids.every(isLevel); written += 1) {
    assert.ok(written < 300, cluster.told.filter((text) => !text.includes("taken")).join());
    cluster.write(1, 50 * KIB);
    cluster.runFor(pauseMs);
  }
}

/** Drops log entries on their way to `id`. Snapshots still arrive. */
function loseEntriesTo(cluster: SnapshotCluster, id: NodeId): void {
  cluster.loses = (_from, to, message) =>
    to === id && message.type === "AppendEntries" && message.entries.length > 0;
}

function eventsWith(cluster: SnapshotCluster, word: string): string[] {
  return cluster.told.filter((text) => text.includes(word));
}

function sentChunks(cluster: SnapshotCluster): InstallSnapshot[] {
  return cluster.sent.flatMap(({ message }) =>
    message.type === "InstallSnapshot" ? [message] : [],
  );
}

test("snapshots: a node takes a snapshot and compacts its log once enough entries are applied (§7)", () => {
  const cluster = new SnapshotCluster(["n1"], { snapshotLogBytes: 300 * KIB });
  const { driver } = cluster.start("n1");
  cluster.write(5, 50 * KIB);
  cluster.runFor(50);
  assert.equal(driver.view().snapshotIndex, 0);
  cluster.write(5, 50 * KIB);
  cluster.runFor(50);
  const { snapshotIndex, firstLogIndex } = driver.view();
  assert.ok(snapshotIndex > 0);
  assert.equal(firstLogIndex, snapshotIndex - 2 + 1, "a window of 2 entries stays below it");
  const { index, bytes } = driver.snapshotStatus();
  assert.equal(index, snapshotIndex);
  assert.ok(bytes >= 300 * KIB);
  assert.deepEqual(cluster.told, [`n1: taken ${snapshotIndex}`]);
});

test("snapshots: the next one is due at a quarter of the last one's size, even before storage has recorded it", () => {
  for (const [growthKib, snapshots] of [
    [250, 1],
    [260, 2],
  ] as const) {
    const cluster = new SnapshotCluster(["n1"], { snapshotLogBytes: 64 * KIB });
    const { driver } = cluster.start("n1");
    cluster.fileDelayUs = () => 5000;
    cluster.write(1, 1024 * KIB);
    cluster.write(1, growthKib * KIB);
    assert.equal(driver.view().snapshotIndex, 0, "the first snapshot is still being written");
    cluster.logDelayUs = 50_000;
    cluster.runFor(1000);
    assert.equal(eventsWith(cluster, "taken").length, snapshots, `after ${growthKib} KiB`);
  }
});

test("snapshots: writes continue while a snapshot is being taken, and are not included in it", () => {
  const cluster = new SnapshotCluster(["n1"], { snapshotLogBytes: 1024 * KIB });
  const { driver } = cluster.start("n1");
  cluster.write(25, 50 * KIB);
  const { takingIndex } = driver.snapshotStatus();
  assert.ok(takingIndex !== null, "it is under way");
  cluster.write(1, 10);
  assert.equal(driver.snapshotStatus().takingIndex, takingIndex);
  cluster.runUntil("a snapshot", () => driver.snapshotStatus().index > 0);
  assert.equal(driver.snapshotStatus().index, takingIndex);
  cluster.crash("n1");
  const { machine, driver: next } = cluster.start("n1");
  cluster.write(1, 10);
  assert.equal(next.lastApplied, driver.lastApplied + 2, "the no-op of its term, and the write");
  assert.equal(machine.tape.length, 25 * 50 * KIB + 20);
  assert.ok(machine.applied.every(({ index }) => index > takingIndex));
});

test("snapshots: the leader delays compaction so that a snapshot's receiver can catch up from the log (§7)", () => {
  // One entry at a time, for longer than it takes to write a snapshot.
  const raft = { appendEntriesMaxBytes: 1, inFlightMaxMessages: 1 };
  const { cluster, leader, straggler } = withTransfer({ raft, bytesPerSecond: 4 * 1024 * KIB });
  const { snapshotIndex } = cluster.life(leader).driver.view();
  cluster.write(30, 50 * KIB);
  cluster.runUntilEqual(straggler);
  assert.deepEqual(eventsWith(cluster, "installed"), [`${straggler}: installed ${snapshotIndex}`]);
  cluster.runUntil(
    "the next",
    () => cluster.life(leader).driver.view().snapshotIndex > snapshotIndex,
  );
});

// Rules: 41
test("snapshots: after sending a snapshot, the leader keeps the subsequent log entries until the follower acknowledges them (§7)", () => {
  const { cluster, leader, straggler } = withTransfer({ bytesPerSecond: 4 * 1024 * KIB });
  const { driver } = cluster.life(leader);
  const { snapshotIndex } = driver.view();
  cluster.write(30, 50 * KIB);
  let isLost = false;
  // The connection goes down with the first entries beyond the first message.
  cluster.loses = (_from, to, message) => {
    isLost ||=
      to === straggler &&
      message.type === "AppendEntries" &&
      message.prevLogIndex > snapshotIndex &&
      message.entries.length > 0;
    return isLost && to === straggler;
  };
  cluster.runUntil("entries are lost", () => isLost);
  cluster.runFor(20);
  cluster.loses = () => false;
  cluster.life(leader).handlers?.onPeerDown(straggler, false);
  cluster.runUntilEqual(straggler);
  assert.deepEqual(eventsWith(cluster, "installed"), [`${straggler}: installed ${snapshotIndex}`]);
});

test("snapshots: a follower that restarts after installing a snapshot catches up from the log (§7)", () => {
  const { cluster, leader, straggler } = withTransfer({ bytesPerSecond: 4 * 1024 * KIB });
  loseEntriesTo(cluster, straggler);
  const { driver } = cluster.life(leader);
  cluster.write(30, 50 * KIB);
  cluster.runUntil("it is installed", () => driver.snapshotStatus().sending.size === 0);
  cluster.crash(straggler);
  cluster.loses = () => false;
  cluster.life(leader).handlers?.onPeerDown(straggler, true);
  cluster.runFor(500);
  cluster.start(straggler);
  cluster.runUntilEqual(straggler);
  assert.equal(eventsWith(cluster, "sending").length, 1, cluster.told.join());
});

test("snapshots: three lagging followers all catch up under heavy write load (§7)", () => {
  const { cluster, leader, stragglers } = withStragglers(3, BUSY);
  // Reads are slow enough for two transfers to overlap.
  cluster.fileDelayUs = (id) => (id === leader ? 100_000 : 200);
  for (const straggler of stragglers) cluster.start(straggler);
  writeUntilCaughtUp(cluster, stragglers);
});

test("snapshots: a stuck follower does not keep another follower from getting a snapshot", () => {
  const { cluster, stragglers } = withStragglers(2, BUSY);
  const [first, second] = startInOrder(cluster, stragglers);
  loseEntriesTo(cluster, first);
  writeUntilCaughtUp(cluster, [second]);
});

test("snapshots: the leader keeps its log while a follower verifies a received snapshot (§7)", () => {
  const { cluster, straggler } = withStraggler({ ...BUSY, bytesPerSecond: 8 * 1024 * KIB });
  const { driver } = cluster.start(straggler);
  cluster.fileDelayUs = (id) => {
    const { receiving } = driver.snapshotStatus();
    return id === straggler && receiving?.bytes === receiving?.totalBytes ? 4_000_000 : 200;
  };
  // The writes during the verification add up to less than the state's size.
  writeUntilCaughtUp(cluster, [straggler], { pauseMs: 130 });
  assert.equal(eventsWith(cluster, "sending").length, 1, cluster.told.join());
});

test("snapshots: a follower still installs a received snapshot if the leader takes a newer one during verification", () => {
  const { cluster, leader, straggler } = withStraggler(BUSY);
  const { driver } = cluster.start(straggler);
  const { snapshotIndex } = cluster.life(leader).driver.view();
  cluster.runUntil("it is checked", () => {
    const { receiving } = driver.snapshotStatus();
    const isChecked = receiving !== null && receiving.bytes === receiving.totalBytes;
    if (receiving !== null && receiving.totalBytes - receiving.bytes <= 256 * KIB) {
      cluster.fileDelayUs = (id) => (id === straggler ? 1_500_000 : 200);
    }
    return isChecked;
  });
  cluster.write(60, 50 * KIB);
  cluster.runUntil(
    "the next",
    () => cluster.life(leader).driver.view().snapshotIndex > snapshotIndex,
  );
  assert.ok(driver.snapshotStatus().receiving !== null, "it is still checked");
  cluster.fileDelayUs = () => 200;
  cluster.runUntilEqual(straggler);
  assert.ok(cluster.told.includes(`${straggler}: installed ${snapshotIndex}`), cluster.told.join());
});

test("snapshots: repeated corrupt transfers to one follower do not starve another follower (§7)", () => {
  const { cluster, stragglers } = withStragglers(2, {
    ...BUSY,
    isSound: (_bytes, id) => id !== stragglers[0],
  });
  const [, second] = startInOrder(cluster, stragglers);
  writeUntilCaughtUp(cluster, [second]);
});

test("snapshots: a leader sends a snapshot at the full configured rate even when its disk reads are slow", () => {
  const { cluster, leader, straggler } = withStraggler({ bytesPerSecond: 1024 * KIB });
  cluster.fileDelayUs = (id) => (id === leader ? 100_000 : 200);
  cluster.start(straggler);
  cluster.runUntil("a piece", () => sentChunks(cluster).length > 0);
  cluster.runFor(1500);
  const bytes = sentChunks(cluster).reduce((sum, { data }) => sum + data.length, 0);
  assert.ok(bytes >= 1536 * KIB, `${bytes} bytes`);
});

test("snapshots: a follower that receives a corrupt snapshot file catches up from the leader's next snapshot", () => {
  let damaged: Uint8Array | null = null;
  const { cluster, leader, straggler } = withStraggler({
    snapshotLogBytes: 256 * KIB,
    isSound: (bytes) => !Buffer.from(bytes).equals((damaged ??= bytes)),
  });
  cluster.start(straggler);
  cluster.runUntil("damage", () => cluster.told.includes(`${straggler}: damaged from ${leader}`));
  cluster.write(60, 50 * KIB);
  cluster.runUntilEqual(straggler);
});

test("snapshots: a transfer that the follower rejects as corrupt does not delay the leader's next snapshot", () => {
  let damaged: Uint8Array | null = null;
  const { cluster, leader, straggler } = withStraggler({
    raft: { trailingEntries: 30 },
    snapshotLogBytes: 256 * KIB,
    stateMaxBytes: 512 * KIB,
    bytesPerSecond: 1024 * KIB,
    isSound: (bytes) => !Buffer.from(bytes).equals((damaged ??= bytes)),
  });
  cluster.start(straggler);
  cluster.runUntil("damage", () => cluster.told.includes(`${straggler}: damaged from ${leader}`));
  const { driver } = cluster.life(leader);
  const { snapshotIndex } = driver.view();
  // The next snapshot is due, and is no longer delayed for the transfer of a corrupt file.
  cluster.write(8, 50 * KIB);
  cluster.runUntil("the next", () => driver.view().snapshotIndex > snapshotIndex);
  cluster.runUntilEqual(straggler);
});

test("snapshots: the leader backs off when every transfer arrives corrupt", () => {
  const { cluster, straggler } = withStraggler({ isSound: () => false });
  cluster.start(straggler);
  cluster.runFor(3000);
  const count = eventsWith(cluster, "damaged").length;
  assert.ok(count > 1 && count <= 10, `${count} times in three seconds`);
});

test("snapshots: no transfer event is reported for a follower that is down", () => {
  const { cluster, straggler } = withTransfer(BUSY);
  cluster.crash(straggler);
  cluster.runFor(1000);
  cluster.told.length = 0;
  cluster.write(60, 50 * KIB);
  cluster.runFor(1000);
  assert.ok(cluster.told.some((text) => text.includes("taken")));
  assert.deepEqual(eventsWith(cluster, "sending"), []);
});

test("snapshots: while a follower waits its turn for a snapshot transfer, the leader delays log compaction (§7)", () => {
  const raft = { heartbeatTicks: 2, electionTicks: 10 };
  const { cluster, stragglers } = withStragglers(2, { raft, bytesPerSecond: 1024 * KIB });
  for (const straggler of stragglers) cluster.start(straggler);
  cluster.runUntil("a piece", () => sentChunks(cluster).length > 0);
  cluster.write(30, 50 * KIB);
  for (const straggler of stragglers) cluster.runUntilEqual(straggler);
  const sent = new Set(sentChunks(cluster).map(({ lastIncludedIndex }) => lastIncludedIndex));
  assert.equal(sent.size, 1, "the second is sent the same as the first");
});

test("snapshots: a follower whose replies are lost does not block another follower's transfer", () => {
  const { cluster, stragglers } = withStragglers(2, { bytesPerSecond: 1024 * KIB });
  cluster.loses = (from, _to, { type }) =>
    from === stragglers[0] && type === "InstallSnapshotReply";
  const [, second] = startInOrder(cluster, stragglers);
  cluster.runUntilEqual(second);
});

test("snapshots: a follower whose transfers are always corrupt does not block another follower's transfer", () => {
  const { cluster, leader, stragglers } = withStragglers(2, {
    bytesPerSecond: 1024 * KIB,
    isSound: (_bytes, id) => id !== stragglers[0],
  });
  const [first, second] = startInOrder(cluster, stragglers);
  cluster.runUntilEqual(second);
  cluster.runUntil("damage", () => cluster.told.includes(`${first}: damaged from ${leader}`));
});

test("snapshots: when a leader steps down, it compacts the log entries that it had kept for lagging followers", () => {
  const { cluster, leader, straggler } = withTransfer({ bytesPerSecond: 4 * 1024 * KIB });
  loseEntriesTo(cluster, straggler);
  const { driver } = cluster.life(leader);
  const { snapshotIndex } = driver.view();
  cluster.write(30, 50 * KIB);
  cluster.runUntil("it is installed", () => driver.snapshotStatus().sending.size === 0);
  cluster.runFor(200);
  const { index, takingIndex } = driver.snapshotStatus();
  assert.deepEqual([index, takingIndex], [snapshotIndex, null]);
  cluster.isolated.add(leader);
  cluster.runUntil("it steps down", () => driver.view().role !== "leader");
  cluster.runUntil("the next", () => driver.snapshotStatus().index > snapshotIndex);
});

test("snapshots: an overdue snapshot starts once the previous one ends, even without new writes (§7)", () => {
  const cluster = new SnapshotCluster(["n1"], { snapshotLogBytes: 1024 * KIB });
  const { driver, machine } = cluster.start("n1");
  machine.tape = Buffer.alloc(3500 * KIB);
  cluster.write(25, 50 * KIB);
  const { takingIndex } = driver.snapshotStatus();
  assert.ok(takingIndex !== null, "the first is under way");
  cluster.write(25, 50 * KIB);
  assert.equal(driver.snapshotStatus().takingIndex, takingIndex, "it still is");
  const { lastApplied } = driver;
  cluster.runFor(200);
  assert.equal(driver.lastApplied, lastApplied);
  assert.deepEqual(cluster.told, [`n1: taken ${takingIndex}`, `n1: taken ${lastApplied}`]);
});

// Rules: 26
test("snapshots: a restarted node loads its snapshot before it receives any message (§7)", () => {
  const { cluster, leader } = withStraggler();
  const { machine } = cluster.life(leader);
  cluster.crash(leader);
  const next = cluster.start(leader);
  assert.equal(next.handlers, null, "the state is not there yet");
  assert.ok(next.driver.snapshotStatus().installing !== null);
  cluster.runUntil("it takes part", () => next.handlers !== null);
  assert.equal(next.driver.snapshotStatus().installing, null);
  assert.ok(next.machine.tape.length > 0);
  cluster.runUntilEqual(cluster.leader());
  assert.ok(machine.tape.length > 0);
});

test("snapshots: a follower that needs compacted entries is sent a snapshot (§7, Figure 13)", () => {
  const { cluster, leader, straggler } = withStraggler();
  const { snapshotIndex } = cluster.life(leader).driver.view();
  const { driver } = cluster.start(straggler);
  cluster.runUntilEqual(straggler);
  assert.deepEqual(cluster.told, [
    `${leader}: sending ${straggler} ${snapshotIndex}`,
    `${straggler}: installed ${snapshotIndex}`,
  ]);
  assert.equal(driver.snapshotStatus().index, snapshotIndex);
  const offsets = sentChunks(cluster).map(({ offset }) => offset);
  assert.equal(new Set(offsets).size, offsets.length, "nothing was sent twice");
  assert.ok(sentChunks(cluster).every(({ data }) => data.length <= 256 * KIB));
  assert.equal(cluster.life(leader).driver.snapshotStatus().sending.size, 0);
  cluster.write(3, 10);
  cluster.runUntilEqual(straggler);
  cluster.crash(straggler);
  cluster.start(straggler);
  cluster.runUntilEqual(straggler);
});

test("snapshots: a follower installs two snapshots in a row and continues from the second (etcd #18055)", () => {
  const { cluster, straggler } = withStraggler();
  const installed = (): number =>
    cluster.told.filter((text) => text.startsWith(`${straggler}: installed`)).length;
  loseEntriesTo(cluster, straggler);
  cluster.start(straggler);
  cluster.runUntil("the first is installed", () => installed() === 1);
  // More than the leader keeps for it.
  cluster.write(90, 50 * KIB);
  cluster.runUntil("the second is installed", () => installed() === 2);
  cluster.loses = () => false;
  cluster.write(3, 10);
  cluster.runUntilEqual(straggler);
  cluster.crash(straggler);
  cluster.start(straggler);
  cluster.runUntilEqual(straggler);
});

test("snapshots: the old state is freed only once its successor is durable, and linearizable reads wait", () => {
  const { cluster, straggler } = withStraggler();
  const { driver, machine } = cluster.start(straggler);
  machine.tape = Buffer.from("old");
  cluster.runUntil("the old state is freed", () => machine.tape.length === 0);
  const { index, installing } = driver.snapshotStatus();
  assert.equal(installing?.index, index);
  assert.ok(driver.lastApplied < driver.view().commitIndex);
  const seen: number[] = [];
  driver.readIndex(() => seen.push(machine.tape.length));
  cluster.runUntil("the read is answered", () => seen.length > 0);
  assert.ok((seen[0] ?? 0) > 1024 * KIB, "a linearizable read waits for it");
});

// Rules: 42
test("snapshots: a follower that crashes during a transfer resumes from its stored offset (rule 42)", () => {
  const { cluster, leader, straggler } = withStraggler({ bytesPerSecond: 10 * 1024 * KIB });
  const { driver } = cluster.start(straggler);
  const stored = (): number => driver.snapshotStatus().receiving?.bytes ?? 0;
  cluster.runUntil("half of it is stored", () => stored() >= 512 * KIB);
  const storedBytes = stored();
  cluster.crash(straggler);
  cluster.sent.length = 0;
  cluster.start(straggler);
  cluster.runUntilEqual(straggler);
  const again = sentChunks(cluster).filter(({ offset }) => offset < storedBytes - 512 * KIB);
  assert.deepEqual(again, [], "what it had was not sent again");
  assert.equal(cluster.life(leader).driver.snapshotStatus().sending.size, 0);
});

test("snapshots: a transfer completes despite lost chunks and lost replies", () => {
  const { cluster, straggler } = withStraggler();
  // Not every third message: a retry is two chunks and a reply, so it could always lose its first.
  const random = new SeededRandom("lost chunks");
  const lost = new Set<string>();
  cluster.loses = (_from, _to, { type }) => {
    if (!type.startsWith("InstallSnapshot") || !random.chance(1 / 3)) return false;
    lost.add(type);
    return true;
  };
  cluster.start(straggler);
  cluster.runUntilEqual(straggler);
  assert.equal(lost.size, 2);
});

test("snapshots: if the leader crashes during a transfer, the new leader sends its own snapshot", () => {
  const { cluster, leader, straggler } = withStraggler({ bytesPerSecond: 5 * 1024 * KIB });
  const { driver } = cluster.start(straggler);
  cluster.runUntil(
    "some of it is stored",
    () => (driver.snapshotStatus().receiving?.bytes ?? 0) > 0,
  );
  cluster.crash(leader);
  cluster.runUntilEqual(straggler);
  const senders = new Set(sentChunks(cluster).map(({ leaderId }) => leaderId));
  assert.equal(senders.size, 2);
  assert.equal(cluster.disk(straggler).files.count, 1, "nothing of the first is left");
});

test("snapshots: when a leader loses its quorum, it stops sending its snapshot", () => {
  const { cluster, leader, straggler } = withStraggler({ bytesPerSecond: 1024 * KIB });
  cluster.start(straggler);
  const { driver } = cluster.life(leader);
  cluster.runUntil("it sends", () => driver.snapshotStatus().sending.size > 0);
  cluster.isolated.add(leader);
  cluster.runUntil("it steps down", () => driver.view().role !== "leader");
  cluster.runFor(1);
  assert.equal(driver.snapshotStatus().sending.size, 0);
});

test("snapshots: a transfer that fails verification restarts from offset 0", () => {
  let checks = 0;
  const { cluster, leader, straggler } = withStraggler({
    isSound: () => {
      checks += 1;
      return checks > 1;
    },
  });
  cluster.start(straggler);
  cluster.runUntilEqual(straggler);
  assert.ok(cluster.told.includes(`${straggler}: damaged from ${leader}`));
  assert.equal(sentChunks(cluster).filter(({ offset }) => offset === 0).length, 2);
});

test("snapshots: a transfer stays within the configured bytes per second", () => {
  const { cluster } = withTransfer({ bytesPerSecond: 1024 * KIB });
  cluster.runFor(1000);
  const bytes = sentChunks(cluster).reduce((sum, { data }) => sum + data.length, 0);
  assert.ok(bytes > 512 * KIB && bytes <= (1024 + 512) * KIB, `${bytes} bytes`);
});

test("snapshots: a leader that stops during a transfer sends no more chunks", async () => {
  const { cluster, leader, straggler } = withStraggler({ bytesPerSecond: 1024 * KIB });
  const { driver } = cluster.start(straggler);
  cluster.runUntil("some of it is stored", () => driver.snapshotStatus().receiving !== null);
  const stopping = [driver.stop(), cluster.life(leader).driver.stop()];
  cluster.runFor(1000);
  await Promise.all(stopping);
  const count = sentChunks(cluster).length;
  cluster.runFor(1000);
  assert.equal(sentChunks(cluster).length, count);
});

test("snapshots: the leader takes no new snapshot during a transfer, unless its log grows too long", () => {
  const { cluster, leader, straggler } = withStraggler({ bytesPerSecond: 1024 * KIB });
  cluster.start(straggler);
  const { driver } = cluster.life(leader);
  cluster.runUntil("it sends", () => driver.snapshotStatus().sending.size > 0);
  const { index } = driver.snapshotStatus();
  cluster.write(30, 50 * KIB);
  assert.equal(driver.snapshotStatus().takingIndex, null);
  assert.equal(driver.snapshotStatus().index, index);
  assert.equal(driver.snapshotStatus().sending.size, 1, "it is still being sent");
  cluster.write(60, 50 * KIB);
  cluster.runUntil("it is compacted", () => driver.snapshotStatus().index > index);
  cluster.runUntilEqual(straggler);
});

test("snapshots: when a follower is unresponsive, the leader neither reads nor sends a snapshot for that follower", () => {
  const { cluster, leader, straggler } = withStraggler({ bytesPerSecond: 2048 * KIB });
  const { driver } = cluster.life(leader);
  cluster.start(straggler);
  cluster.runUntil("it sends", () => driver.snapshotStatus().sending.size > 0);
  cluster.crash(straggler);
  cluster.runFor(1000);
  cluster.sent.length = 0;
  cluster.runFor(2000);
  assert.deepEqual(sentChunks(cluster), []);
  assert.equal(driver.snapshotStatus().sending.size, 1, "it still waits for it");
  cluster.start(straggler);
  cluster.runUntilEqual(straggler);
});

test("RaftDriver: a large snapshot pauses its disk writes while commits stall", () => {
  const cluster = new SnapshotCluster(["n1"], { snapshotLogBytes: 1000 });
  const { machine } = cluster.start("n1");
  cluster.leader();
  machine.tape = Buffer.alloc(32 * 1024 * 1024);
  let fileSteps = 0;
  cluster.fileDelayUs = () => {
    fileSteps += 1;
    return 1000;
  };
  cluster.write(1, 1000);
  for (let write = 0; write < 100; write += 1) cluster.write(1, 1);
  cluster.runFor(10);
  const stepsBefore = fileSteps;
  cluster.runFor(30);
  assert.deepEqual([machine.isBeingRead, fileSteps], [true, stepsBefore]);
  cluster.runUntil("it is taken", () => cluster.told.length > 0);
});

test("a node whose new snapshot fails verification keeps its log and retries later", () => {
  const cluster = new SnapshotCluster(["n1"], { snapshotLogBytes: 100 * KIB });
  const { machine, driver } = cluster.start("n1");
  Object.assign(machine, { writesBadSnapshots: true, badFirstByte: 0 });
  cluster.write(3, 50 * KIB);
  cluster.runFor(1000);
  const failure = "its snapshot at index 4 failed its check (a bad first byte)";
  assert.deepEqual(cluster.told, [`n1: rejected: ${failure}`]);
  assert.equal(driver.snapshotStatus().failure, failure);
  assert.deepEqual([driver.view().firstLogIndex, cluster.disk("n1").files.count], [1, 0]);

  machine.writesBadSnapshots = false;
  cluster.write(3, 50 * KIB);
  cluster.runUntil("a snapshot", () => driver.snapshotStatus().index > 0);
  assert.equal(driver.snapshotStatus().failure, null);
});

test("a follower keeps its log and state if the leader's snapshot fails verification", () => {
  const { cluster, leader, straggler } = withStraggler();
  const { machine, driver } = cluster.start(straggler);
  machine.badFirstByte = cluster.life(leader).machine.tape[0] ?? null;
  const { entries } = cluster.disk(straggler).recovered;
  cluster.runFor(3000);
  assert.equal(eventsWith(cluster, "rejected").length, 1);
  assert.match(
    driver.snapshotStatus().failure ?? "",
    /^the snapshot from n\d at index \d+ failed/u,
  );
  assert.deepEqual(cluster.disk(straggler).recovered.entries, entries);

  machine.badFirstByte = null;
  cluster.write(40, 50 * KIB);
  cluster.runUntilEqual(straggler);
  assert.equal(driver.snapshotStatus().failure, null);
});
