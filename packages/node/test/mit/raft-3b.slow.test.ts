/**
 * MIT 6.5840, lab 3B: the log. Same names and numbers, in simulated time. Where the original counts
 * on the first command being entry 1, a leader's no-op comes before it here: indexes are counted
 * from the command before.
 */
import assert from "node:assert/strict";
import { test } from "./mit-test.ts";
import { ELECTION_TIMEOUT_MS, RaftGroup } from "./raft-group.ts";

/** Submits to a server that must lead. */
function start(group: RaftGroup, leader: number, command: string): { index: number; term: number } {
  const placed = group.submit(leader, command);
  assert(placed !== null, "the leader refused a command");
  return placed;
}

test("TestBasicAgree3B: all servers commit three commands at consecutive indexes", async (seed) => {
  const group = new RaftGroup(3, { seed });
  const base = await group.one("0", 3, false);
  for (let number = 1; number <= 3; number += 1) {
    assert.equal(group.committed(base + number).count, 0, "committed before it was given");
    assert.equal(await group.one(String(number * 100), 3, false), base + number);
  }
});

test("TestRPCBytes3B: each command is sent to each peer once", async (seed) => {
  const group = new RaftGroup(3, { seed });
  // The first leader has entries of its own, which may follow the first command.
  await group.one("98", 3, false);
  await group.run(ELECTION_TIMEOUT_MS);
  let index = await group.one("99", 3, false);
  const before = group.meter.bytes;
  let sent = 0;
  for (let number = 0; number < 10; number += 1) {
    const command = "c".repeat(5000);
    index += 1;
    assert.equal(await group.one(command, 3, false), index);
    sent += command.length;
  }
  const got = group.meter.bytes - before;
  // The course allows 3 x sent + 50 kB, for it counts the leader's own copy; two are all that is needed.
  assert.ok(got <= 2 * sent + 50_000, `${got} bytes for ${sent}`);
  assert.ok(got >= 2 * sent, `${got} bytes are less than the commands have`);
});

test("TestFollowerFailure3B: two of three servers can commit, but a leader alone cannot", async (seed) => {
  const group = new RaftGroup(3, { seed });
  await group.one("101", 3, false);
  const first = await group.checkOneLeader();
  group.disconnect((first + 1) % 3);
  await group.one("102", 2, false);
  await group.run(ELECTION_TIMEOUT_MS);
  await group.one("103", 2, false);

  const second = await group.checkOneLeader();
  group.disconnect((second + 1) % 3, (second + 2) % 3);
  const { index } = start(group, second, "104");
  await group.run(2 * ELECTION_TIMEOUT_MS);
  assert.equal(group.committed(index).count, 0);
});

test("TestLeaderFailure3B: commits continue when the leader is disconnected, and stop when its successor is disconnected too", async (seed) => {
  const group = new RaftGroup(3, { seed });
  await group.one("101", 3, false);
  group.disconnect(await group.checkOneLeader());
  await group.one("102", 2, false);
  await group.run(ELECTION_TIMEOUT_MS);
  const index = await group.one("103", 2, false);

  group.disconnect(await group.checkOneLeader());
  for (const server of group.servers) group.submit(server, "104");
  await group.run(2 * ELECTION_TIMEOUT_MS);
  assert.equal(group.committed(index + 1).count, 0);
});

test("TestFailAgree3B: a follower that comes back catches up and takes part", async (seed) => {
  const group = new RaftGroup(3, { seed });
  await group.one("101", 3, false);
  const leader = await group.checkOneLeader();
  const lost = (leader + 1) % 3;
  group.disconnect(lost);
  await group.one("102", 2, false);
  await group.one("103", 2, false);
  await group.run(ELECTION_TIMEOUT_MS);
  await group.one("104", 2, false);
  await group.one("105", 2, false);
  group.connect(lost);
  await group.one("106", 3, true);
  await group.run(ELECTION_TIMEOUT_MS);
  await group.one("107", 3, true);
});

test("TestFailNoAgree3B: nothing is committed while three of five servers are disconnected", async (seed) => {
  const group = new RaftGroup(5, { seed });
  await group.one("10", 5, false);
  const leader = await group.checkOneLeader();
  const lost = [1, 2, 3].map((offset) => (leader + offset) % 5);
  group.disconnect(...lost);
  const { index } = start(group, leader, "20");
  await group.run(2 * ELECTION_TIMEOUT_MS);
  assert.equal(group.committed(index).count, 0);

  // The majority may have elected its own leader, and forgotten that entry.
  group.connect(...lost);
  const second = await group.checkOneLeader();
  const { index: next } = start(group, second, "30");
  // The new leader's no-op is one more entry than the course expects.
  assert.ok(next >= index && next <= index + 2, `unexpected index ${next} after ${index}`);
  await group.one("1000", 5, true);
});

test("TestConcurrentStarts3B: five concurrently submitted commands are all committed", async (seed) => {
  const group = new RaftGroup(3, { seed });
  const leader = await group.checkOneLeader();
  const { term } = start(group, leader, "1");
  const commands = [100, 101, 102, 103, 104].map(String);
  const placed = commands.map((command) => start(group, leader, command));
  assert.ok(placed.every((one) => one.term === term));
  const found: (string | null)[] = [];
  for (const { index } of placed) found.push(await group.wait(index, 3));
  assert.deepEqual(found, commands);
  assert.equal(group.checkTerms(), term);
});

test("TestRejoin3B: a deposed leader with unreplicated entries rejoins, and the cluster still agrees", async (seed) => {
  const group = new RaftGroup(3, { seed });
  await group.one("101", 3, true);
  const first = await group.checkOneLeader();
  group.disconnect(first);
  for (const command of ["102", "103", "104"]) start(group, first, command);
  await group.one("103", 2, true);
  const second = await group.checkOneLeader();
  group.disconnect(second);
  group.connect(first);
  await group.one("104", 2, true);
  group.connect(second);
  await group.one("105", 3, true);
});

test("TestBackup3B: logs that differ in fifty entries of several terms are repaired quickly", async (seed) => {
  const group = new RaftGroup(5, { seed });
  await group.one("0", 5, true);
  const first = await group.checkOneLeader();
  const others = [2, 3, 4].map((offset) => (first + offset) % 5);
  const companion = (first + 1) % 5;
  group.disconnect(...others);
  for (let number = 0; number < 50; number += 1) start(group, first, `lost ${number}`);
  // The course waits half a second here; our leader steps down in less than that without a quorum.
  await group.run(ELECTION_TIMEOUT_MS / 2);

  group.disconnect(first, companion);
  group.connect(...others);
  for (let number = 0; number < 50; number += 1) await group.one(`kept ${number}`, 3, true);

  const second = await group.checkOneLeader();
  const other = others.find((server) => server !== second) ?? first;
  group.disconnect(other);
  for (let number = 0; number < 50; number += 1) start(group, second, `lost too ${number}`);
  await group.run(ELECTION_TIMEOUT_MS / 2);

  group.disconnect(...group.servers);
  group.connect(first, companion, other);
  const { meter } = group;
  const before = meter.requests;
  await group.one("kept too 0", 3, true);
  // Fifty entries of another term are skipped at once: one by one they would cost fifty requests.
  const used = meter.requests - before;
  assert.ok(used <= 70, `${used} requests to elect, repair and agree`);
  for (let number = 1; number < 50; number += 1) await group.one(`kept too ${number}`, 3, true);

  const beforeEnd = meter.requests;
  group.connect(...group.servers);
  await group.one("end", 5, true);
  const usedInTheEnd = meter.requests - beforeEnd;
  assert.ok(usedInTheEnd <= 40, `${usedInTheEnd} requests to repair the others`);
});

test("TestCount3B: at most 30 RPCs are sent for an election, 42 for ten commits, and 60 during an idle second", async (seed) => {
  const group = new RaftGroup(3, { seed });
  const { meter } = group;
  const hasLeader = (): boolean => group.cluster.leader() !== null;
  // The course counts from the start to its first look at the leader, which includes heartbeats.
  assert.ok(await group.runUntil(hasLeader, 2000));
  assert.ok(meter.requests >= 1 && meter.requests <= 30, `${meter.requests} requests to elect`);

  const leader = await group.checkOneLeader();
  const before = meter.requests;
  const { index, term } = start(group, leader, "1");
  for (let number = 1; number <= 11; number += 1) {
    assert.equal(start(group, leader, String(number)).index, index + number);
  }
  for (let number = 1; number <= 10; number += 1) {
    assert.equal(await group.wait(index + number, 3), String(number));
  }
  assert.equal(group.checkTerms(), term);
  const used = meter.requests - before;
  assert.ok(used <= (10 + 1 + 3) * 3, `${used} requests for ten entries`);

  const beforeIdle = meter.requests;
  await group.run(ELECTION_TIMEOUT_MS);
  const idle = meter.requests - beforeIdle;
  // A heartbeat every 50 ms to each of two followers; the course's own rate is half of that.
  assert.ok(idle <= 3 * 20, `${idle} requests in an idle second`);
});
