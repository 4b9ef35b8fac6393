import assert from "node:assert/strict";
import { hash } from "node:crypto";
import * as fs from "node:fs";
import { basename, join } from "node:path";
import type { TestContext } from "node:test";
import { test } from "node:test";

import { QuorateClient } from "@quorate/client/lib";

import { eventually, GENEROUS_MS } from "@quorate/testkit/eventually";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { startNode } from "../../src/embedding/index.ts";
import { readDiskState } from "../../src/inspection/disk-state.ts";
import { inspectDirectory } from "../../src/inspection/inspect-directory.ts";
import { encodeCommand } from "../../src/kv/commands/command-codec.ts";
import { entriesOf, persist } from "../contracts/storage.ts";
import {
  BlankDirectory,
  markReplaced,
  SealedDirectory,
  sealStoreOf,
} from "../../src/storage/index.ts";
import { localConfigs, startOne } from "../server/local-servers.ts";
import * as place from "../storage/data-place.ts";

/** Every name, time and byte in a directory. */
function imageOf(directory: string): string[] {
  return [".", ...fs.readdirSync(directory, { recursive: true, encoding: "utf8" })].map((name) => {
    const path = join(directory, name);
    const stats = fs.statSync(path);
    return `${name} ${stats.ctimeMs} ${stats.isFile() ? hash("sha256", fs.readFileSync(path)) : ""}`;
  });
}

/** The report's fields. Fails if the directory has changed. */
async function examine(
  t: TestContext,
  directory: string,
  verifiesContent = true,
  onProgress: () => void = () => undefined,
): Promise<Record<string, unknown>> {
  const before = imageOf(directory);
  const scratchDirectory = temporaryFolder(t);
  const { facts, ...rest } = await inspectDirectory({
    directory,
    scratchDirectory,
    verifiesContent,
    onProgress,
  });
  assert.deepEqual(imageOf(directory), before);
  assert.ok(!JSON.stringify(rest).includes(scratchDirectory), "a message names the copy");
  return { ...rest, ...Object.fromEntries(facts.flatMap(({ fields }) => Object.entries(fields))) };
}

/** A stopped node with a snapshot and entries after it, and its last status. */
async function stoppedNode(t: TestContext) {
  const [config] = await localConfigs(t, 1);
  const server = await startOne(t, { ...config, snapshotLogBytes: 50_000 });
  await using client = new QuorateClient({
    endpoints: [server.listenAddress],
    timeoutMs: GENEROUS_MS,
  });
  await client.put("large", new Uint8Array(60_000));
  const folder = join(config.dataDirectory, "snapshots");
  const name = await eventually("a snapshot", () =>
    server.status().snapshotIndex > 0 ? fs.readdirSync(folder)[0] : undefined,
  );
  await client.put("secret", "old");
  await client.put("secret", "value");
  // An entry in flight, such as the end of the session, would be stored but missing from the status.
  while (server.status().lastApplied < server.status().lastLogIndex) await client.get("secret");
  await server.stop();
  return { directory: config.dataDirectory, snapshot: join(folder, name), status: server.status() };
}

/** What a crash leaves of a follower: five entries in the write-ahead log, three known as committed. */
async function crashedFollower(t: TestContext): Promise<string> {
  const directory = place.bootstrapped(t);
  const storage = await place.open(directory);
  for (const index of [1, 2, 3, 4, 5]) {
    const hardState = { currentTerm: 2, votedFor: "n2", commitIndex: Math.min(index, 3) };
    await persist(storage, { sequence: index, hardState, entries: entriesOf(index, 2, 1) });
  }
  const image = place.crashImage(t, directory);
  await storage.close();
  return image;
}

test("the 'data verify' command rebuilds a node's state and hash without revealing any key in the report", async (t) => {
  const { directory, status } = await stoppedNode(t);
  const report = await examine(t, directory);
  assert.partialDeepStrictEqual(report, {
    verdict: "intact",
    nodeId: "n1",
    bootNumber: 1,
    voters: ["n1"],
    keys: 2,
    storeBytes: status.storeBytes,
    revision: String(status.revision),
    stateHash: status.stateHash,
  });
  assert.equal(typeof report["origin"], "string");
  assert.doesNotMatch(JSON.stringify(report), /secret/u);
});

test("'data verify' detects a corrupt snapshot byte that 'data inspect' misses", async (t) => {
  const { directory, snapshot } = await stoppedNode(t);
  place.flipByte(snapshot, 1000);
  assert.equal((await examine(t, directory, false))["verdict"], "intact");
  const changed = await examine(t, directory);
  assert.partialDeepStrictEqual(changed, { verdict: "damaged", nodeId: "n1" });
  assert.match(String(changed["problem"]), /\.snap is damaged: its content does not match/u);
  fs.truncateSync(snapshot, fs.statSync(snapshot).size - 7);
  assert.match(String((await examine(t, directory, false))["problem"]), /7 bytes shorter/u);
  fs.rmSync(snapshot);
  assert.match(String((await examine(t, directory, false))["problem"]), /is missing/u);
  fs.rmSync(join(directory, "raft.db"));
  assert.match(String((await examine(t, directory))["problem"]), /but no raft\.db/u);
});

test("data verify: finds a snapshot that an interrupted restore left in the 'restoring' folder", async (t) => {
  const { directory, snapshot, status } = await stoppedNode(t);
  fs.mkdirSync(join(directory, "restoring"));
  fs.renameSync(snapshot, join(directory, "restoring", `origin.hash.${basename(snapshot)}`));
  const { stateHash } = status;
  assert.partialDeepStrictEqual(await examine(t, directory), { verdict: "intact", stateHash });
});

test("data inspect: reads a crashed node's write-ahead log without modifying it", async (t) => {
  assert.partialDeepStrictEqual(await examine(t, await crashedFollower(t), false), {
    verdict: "intact",
    currentTerm: "2",
    votedFor: "n2",
    commitIndex: "3",
    lastEntry: { index: "5", term: "2" },
  });
});

test("data inspect: a corrupted write-ahead log is reported, and not moved aside", async (t) => {
  const directory = await crashedFollower(t);
  const wal = join(directory, "raft.db-wal");
  place.flipByte(wal, (place.walFrames(wal)[1]?.offset ?? 0) + 100);
  const before = imageOf(directory).slice(1);
  const options = { directory, scratchDirectory: temporaryFolder(t), verifiesContent: false };
  await inspectDirectory({ ...options, onProgress: () => undefined });
  const others = imageOf(directory).filter((file) => !file.startsWith("raft.db-wal.needed "));
  assert.deepEqual(others.slice(1), before);
  const report = await examine(t, directory, false);
  assert.equal(report["verdict"], "damaged");
  assert.match(String(report["problem"]), /write-ahead log is corrupted/u);
  await assert.rejects(place.open(directory), { code: "damaged" });
  assert.equal((await examine(t, directory, false))["verdict"], "damaged");
});

test("data inspect: predicts which entries of a damaged log a restart will keep", async (t) => {
  const directory = await crashedFollower(t);
  place.change(directory, "UPDATE log SET checksum = 1 WHERE idx = 4");
  assert.partialDeepStrictEqual(await examine(t, directory, false), {
    verdict: "repairable",
    problem: "the log is damaged: entry 4 does not match its checksum",
    lastEntry: { index: "3" },
    voteFloor: { index: "5" },
  });
  const storage = await place.open(directory);
  assert.equal(storage.recovered.entries.length, 3);
  await storage.close();
});

/** What the dashboard reads. Fails if the directory has changed. */
async function readDisk(t: TestContext, directory: string) {
  const before = imageOf(directory);
  const reading = await readDiskState(directory, temporaryFolder(t));
  assert.deepEqual(imageOf(directory), before);
  return reading;
}

test("the dashboard reads a crashed node's state, the intact part of a damaged log, or the problem", async (t) => {
  const directory = await crashedFollower(t);
  const hardState = { currentTerm: 2, votedFor: "n2", commitIndex: 3 };
  assert.partialDeepStrictEqual(await readDisk(t, directory), {
    state: { ...hardState, lastLogIndex: 5, logTail: [{ term: 2, count: 5 }], damage: null },
  });
  place.change(directory, "UPDATE log SET checksum = 1 WHERE idx = 4");
  assert.partialDeepStrictEqual(await readDisk(t, directory), {
    state: {
      lastLogIndex: 3,
      logTail: [{ term: 2, count: 3 }],
      damage: "entry 4 does not match its checksum",
    },
  });
  fs.writeFileSync(join(directory, "raft.db"), "something else".repeat(1000));
  assert.match(JSON.stringify(await readDisk(t, directory)), /"problem":"raft\.db is damaged/u);
  fs.rmSync(join(directory, "raft.db"));
  assert.match(JSON.stringify(await readDisk(t, directory)), /holds no raft\.db/u);
});

test("the dashboard makes no copy that would leave other nodes without room for a snapshot", async (t) => {
  const directory = await crashedFollower(t);
  const scratch = temporaryFolder(t);
  const { bavail, bsize } = fs.statfsSync(scratch);
  // A sparse file takes no space.
  const large = join(directory, "large");
  fs.writeFileSync(large, "");
  fs.truncateSync(large, bavail * bsize);
  assert.match(JSON.stringify(await readDiskState(directory, scratch)), /too little room.*TMPDIR/u);
  assert.deepEqual(fs.readdirSync(scratch), []);
});

test("the dashboard reads the terms of a whole log, and the contents of its last 1,000 entries", async (t) => {
  const directory = place.bootstrapped(t);
  const storage = await place.open(directory);
  const hardState = { currentTerm: 3, votedFor: null, commitIndex: 0 };
  const entries = [...entriesOf(1, 2, 1500), ...entriesOf(1501, 3, 1100)];
  await persist(storage, { sequence: 1, hardState, entries });
  await storage.close();
  const reading = await readDisk(t, directory);
  assert.ok("state" in reading);
  const { logTail, entries: described } = reading.state;
  assert.deepEqual(logTail, [
    { term: 2, count: 1500 },
    { term: 3, count: 1100 },
  ]);
  assert.deepEqual([described[0]?.index, described.length], [1601, 1000]);
});

test("data verify: reports damage if the node's state does not match the leader's hash", async (t) => {
  const directory = place.bootstrapped(t);
  const storage = await place.open(directory);
  const checks = [null, { index: 1, hashVersion: 1, stateHash: "0123456789abcdef" }];
  const entries = checks.map((check, at) => {
    const command = { kind: "maintain", compactRevision: 0, check } as const;
    const data = encodeCommand(command, { clusterTimeMs: 0, session: null });
    return { index: at + 1, term: 1, kind: "command", data } as const;
  });
  const hardState = { currentTerm: 1, votedFor: null, commitIndex: 2 };
  await persist(storage, { sequence: 1, hardState, entries });
  await storage.close();
  assert.partialDeepStrictEqual(await examine(t, directory), {
    verdict: "damaged",
    problem: "the state differs from the leader's at entry 1",
  });
});

test("data verify: rejects a directory that is in use, changes during the check or is not a data directory", async (t) => {
  const { directory } = await stoppedNode(t);
  const storage = await place.open(directory);
  const scratchDirectory = temporaryFolder(t);
  const inspection = {
    directory,
    scratchDirectory,
    verifiesContent: true,
    onProgress: () => undefined,
  };
  await assert.rejects(inspectDirectory(inspection), { code: "locked", message: /by node n1/u });
  await storage.close();
  const write = (): void => fs.appendFileSync(join(directory, "raft.db-wal"), "x");
  await assert.rejects(examine(t, directory, true, write), { code: "locked", message: /changed/u });
  await assert.rejects(examine(t, scratchDirectory), { code: "notBootstrapped" });
});

test("data inspect: reports the state 'replaced' for a data directory whose cluster was superseded by a new cluster", async (t) => {
  const directory = place.bootstrapped(t);
  markReplaced(directory, {});
  const report = await examine(t, directory, false);
  assert.partialDeepStrictEqual(report, { verdict: "intact", state: "replaced", nodeId: "n1" });
  assert.match(String(report["advice"]), /move its contents elsewhere/u);
});

test("data verify: can check a node's old data during an unfinished quorum recovery", async (t) => {
  const { directory, status } = await stoppedNode(t);
  const survivor = { id: "n1", name: "n1", incarnation: "i", lastLogIndex: 0, lastLogTerm: 0 };
  const log = {
    ...survivor,
    address: "",
    origin: null,
    replaces: [],
    commitIndex: 0,
    commitTerm: 0,
    revision: 0,
    logTail: [],
    damagedUpTo: null,
    voters: [],
    votersOutgoing: [],
    members: [],
  };
  const plan = { id: "ab12", survivors: [log], lost: ["n2", "n3"] };
  const flags = { isTlsRequired: false, isAuthEnabled: false };
  sealStoreOf(directory).seal({ clusterId: "test", plan, log, folder: plan.id, flags });
  await assert.rejects(examine(t, directory), { message: /Start the node, which finishes/u });

  await SealedDirectory.open(directory);
  const report = await examine(t, directory);
  const { stateHash } = status;
  assert.partialDeepStrictEqual(report, { verdict: "intact", state: "sealed", stateHash });
  assert.match(String(report["advice"]), /quorate recover --apply ab12 --lost n2,n3$/u);
});

test("data verify: reports that a node is uninitialized, and which backup it is waiting to restore", async (t) => {
  const directory = join(temporaryFolder(t), "data");
  const blank = await BlankDirectory.open(place.bootstrapOptions(directory));
  const founders = ["n1", "n2"].map((id) => ({ id, incarnation: id }));
  const restore = { backupId: "ab12", sizeBytes: 1, revision: 1, replaces: [], addresses: [] };
  const reservations = [{ ballot: 1, founders, restore }];
  blank?.save({ incarnation: "n1", suffix: "abcdef", reservations });
  await blank?.close();
  assert.partialDeepStrictEqual(await examine(t, directory), {
    verdict: "intact",
    state: "waiting",
    nodeId: "n1",
    founders: ["n1", "n2"],
    backupId: "ab12",
  });
});

test("data verify: checks an embedded node's key-value store without needing the application's state machine", async (t) => {
  const [config] = await localConfigs(t, 1);
  const { dataDirectory, listenAddress } = config;
  const application = { apply: () => Uint8Array.of(7), save: () => Uint8Array.of(1), load() {} };
  const members = { n1: listenAddress };
  await using node = await startNode({
    id: "n1",
    members,
    dataDirectory,
    bootstrap: true,
    application,
  });
  await node.client.put("a", "1", { timeoutMs: GENEROUS_MS });
  await node.client.apply(Uint8Array.of(1), { timeoutMs: GENEROUS_MS });
  await node.stop();
  assert.partialDeepStrictEqual(await examine(t, dataDirectory), {
    verdict: "intact",
    keys: 1,
    hasApplication: true,
    stateHash: null,
  });
});
