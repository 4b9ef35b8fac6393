/**
 * MIT 6.5840, lab 4B: the key-value service without snapshots. Same names and numbers, in
 * simulated time. The course's version of a key is our revision.
 */
import assert from "node:assert/strict";
import { type GenericTests, genericTests } from "./generic-tests.ts";
import { KvGroup } from "./kv-group.ts";
import { test } from "./mit-test.ts";
import { ELECTION_TIMEOUT_MS } from "./raft-group.ts";
import { checkSpeed } from "./speed.ts";

const GENERIC: GenericTests = {
  TestBasic4B: [1, 5],
  TestConcurrent4B: [5, 5],
  TestUnreliable4B: [5, 5, "unreliable"],
  TestManyPartitionsOneClient4B: [1, 5, "unreliable", "partitions"],
  TestManyPartitionsManyClients4B: [5, 5, "unreliable", "partitions"],
  TestPersistOneClient4B: [1, 5, "unreliable", "crashes"],
  TestPersistConcurrent4B: [5, 5, "unreliable", "crashes"],
  // The course calls these two unreliable but runs them on a reliable network. Here the network is
  // unreliable.
  TestPersistConcurrentUnreliable4B: [5, 5, "unreliable", "crashes"],
  TestPersistPartition4B: [5, 5, "partitions", "crashes"],
  TestPersistPartitionUnreliable4B: [5, 5, "unreliable", "partitions", "crashes"],
  TestPersistPartitionUnreliableLinearizable4B: [
    15,
    7,
    "unreliable",
    "partitions",
    "crashes",
    "random keys",
  ],
};
genericTests(GENERIC);

test("TestSpeed4B: 1,000 sequential puts take at most 33 ms each on average", async (seed) => {
  await checkSpeed(new KvGroup({ clients: 0, servers: 3, isReliable: true }, seed));
});

test("TestOnePartition4B: only the majority makes progress, and the minority's requests complete after healing", async (seed) => {
  const group = new KvGroup({ clients: 0, servers: 5, isReliable: false }, seed);
  const { raft } = group;
  const clerk = group.clerk();
  const first = await group.put(clerk, "1", "13", 0);

  // The old leader is in the minority.
  const leader = await raft.checkOneLeader();
  const others = raft.servers.filter((server) => server !== leader);
  const [majority, minority] = [others.slice(1), [leader, ...others.slice(0, 1)]];
  raft.partition(majority, minority);
  // Asked while the minority's leader has not noticed anything: it must not answer by itself.
  const early = group.clerk({ servers: [leader] });
  const answers: string[] = [];
  early.get("1", () => answers.push("early get"));
  const inMajority = group.clerk({ servers: majority });
  const second = await group.put(inMajority, "1", "14", first.revision);
  assert.ok(second.isApplied);
  await group.checkGet(inMajority, "1", "14");

  const [putter, getter] = [group.clerk({ servers: minority }), group.clerk({ servers: minority })];
  putter.put("1", "15", second.revision + 1, () => answers.push("put"));
  getter.get("1", () => answers.push("get"));
  await raft.run(1000);
  assert.deepEqual(answers, [], "the minority answered");

  await group.checkGet(inMajority, "1", "14");
  const third = await group.put(inMajority, "1", "16", second.revision);
  assert.equal(third.revision, second.revision + 1);
  await group.checkGet(inMajority, "1", "16");

  raft.connect(...raft.servers);
  putter.connectAll();
  getter.connectAll();
  early.connectAll();
  await raft.run(ELECTION_TIMEOUT_MS);
  assert.ok(await raft.runUntil(() => answers.length === 3, 3000), "not served after healing");
  await group.checkGet(clerk, "1", "15");
  group.checkHistory();
});
