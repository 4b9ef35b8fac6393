/**
 * MIT 6.5840, lab 4C: the key-value service with snapshots. Same names and numbers, in simulated
 * time; sizes are those of our own log and snapshot format.
 */
import assert from "node:assert/strict";
import { readAll } from "../kv/store-under-test.ts";
import { type GenericTests, genericTests } from "./generic-tests.ts";
import { KvGroup } from "./kv-group.ts";
import { test } from "./mit-test.ts";
import { ELECTION_TIMEOUT_MS } from "./raft-group.ts";
import { checkSpeed } from "./speed.ts";

const MAX_RAFT_STATE = 1000;
const THREE = { clients: 0, servers: 3, isReliable: true, maxRaftState: MAX_RAFT_STATE };

const GENERIC: GenericTests = {
  TestSnapshotRecover4C: [1, 5, "crashes"],
  TestSnapshotRecoverManyClients4C: [20, 5, "crashes"],
  TestSnapshotUnreliable4C: [5, 5, "unreliable"],
  TestSnapshotUnreliableRecover4C: [5, 5, "unreliable", "crashes"],
  TestSnapshotUnreliableRecoverConcurrentPartition4C: [5, 5, "unreliable", "partitions", "crashes"],
  TestSnapshotUnreliableRecoverConcurrentPartitionLinearizable4C: [
    15,
    7,
    "unreliable",
    "partitions",
    "crashes",
    "random keys",
  ],
};
genericTests(GENERIC, { maxRaftState: MAX_RAFT_STATE });

test("TestSnapshotRPC4C: the majority compacts its log, and a lagging server catches up from a snapshot", async (seed) => {
  const group = new KvGroup(THREE, seed);
  const { raft } = group;
  const clerk = group.clerk();
  await group.put(clerk, "a", "A", 0);
  await group.checkGet(clerk, "a", "A");

  raft.partition([0, 1], [2]);
  const first = group.clerk({ servers: [0, 1] });
  for (let number = 0; number < 50; number += 1) {
    await group.put(first, String(number), String(number), 0);
  }
  await raft.run(ELECTION_TIMEOUT_MS);
  await group.put(first, "b", "B", 0);
  assert.ok(raft.logSize() <= 8 * MAX_RAFT_STATE, `${raft.logSize()} bytes of log`);

  // A majority that needs the one which lags.
  raft.partition([0, 2], [1]);
  const second = group.clerk({ servers: [0, 2] });
  await group.put(second, "c", "C", 0);
  await group.put(second, "d", "D", 0);
  await group.checkGet(second, "a", "A");
  await group.checkGet(second, "b", "B");
  await group.checkGet(second, "1", "1");
  await group.checkGet(second, "49", "49");
  assert.ok(raft.cluster.coverage.count("snapshotsInstalled") > 0, "no snapshot was needed");

  raft.partition([0, 1, 2]);
  await group.put(clerk, "e", "E", 0);
  await group.checkGet(clerk, "c", "C");
  await group.checkGet(clerk, "e", "E");
  await group.checkGet(clerk, "1", "1");
  group.checkHistory();
});

test("TestSnapshotSize4C: after 400 puts of one key a snapshot has at most 500 bytes", async (seed) => {
  const group = new KvGroup(THREE, seed);
  const clerk = group.clerk();
  let revision = 0;
  for (let number = 0; number < 400; number += 1) {
    const value = String(number);
    ({ revision } = await group.put(clerk, "x", value, revision));
    await group.checkGet(clerk, "x", value);
  }
  assert.ok(group.raft.logSize() <= 8 * MAX_RAFT_STATE, `${group.raft.logSize()} bytes of log`);
  // A state machine has one snapshot open at a time: the servers finish theirs first.
  await group.raft.run(1000);
  for (const server of group.raft.servers) {
    const snapshot = group.raft.machine(server)?.snapshot();
    assert(snapshot !== undefined);
    const sizeBytes = readAll(snapshot).length;
    assert.ok(sizeBytes <= 500, `a snapshot of ${sizeBytes} bytes`);
  }
});

test("TestSpeed4C: with snapshots on, 1,000 sequential puts take at most 33 ms each on average", async (seed) => {
  await checkSpeed(new KvGroup(THREE, seed));
});
