import assert from "node:assert/strict";
import { chmodSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { lockCluster } from "../../src/local-cluster/folders/cluster-lock.ts";
import { withoutRights } from "./without-rights.ts";

function request(stateRoot: string, waitMs: number, onWait: (pid: number) => void = () => {}) {
  return { stateRoot, clusterName: "demo", waitMs, signal: null, onWait };
}

test("cluster lock: a second command waits for the first, and is given the holder's pid", async (context) => {
  const stateRoot = temporaryFolder(context);
  const first = await lockCluster(request(stateRoot, 0));
  const holders: number[] = [];
  const second = lockCluster(
    request(stateRoot, 10_000, (pid) => {
      holders.push(pid);
      first.release();
    }),
  );
  (await second).release();
  assert.deepEqual(holders, [process.pid]);
});

test("cluster lock: a command that times out waiting for the lock fails with a 'localConflict' error", async (context) => {
  const stateRoot = temporaryFolder(context);
  const held = await lockCluster(request(stateRoot, 0));
  await assert.rejects(lockCluster(request(stateRoot, 30)), { code: "localConflict" });
  held.release();
});

test("cluster lock: when the holder has died, the lock is taken over, even if the holder's pid was reused", async (context) => {
  const stateRoot = temporaryFolder(context);
  mkdirSync(join(stateRoot, ".locks"));
  const dead = { pid: process.pid, startTime: "an earlier process" };
  writeFileSync(join(stateRoot, ".locks", "demo.7"), JSON.stringify(dead));
  const lock = await lockCluster(request(stateRoot, 0));
  assert.deepEqual(readdirSync(join(stateRoot, ".locks")), ["demo.8"]);
  lock.release();
});

test("cluster lock: a lock file truncated by a power cut counts as free", async (context) => {
  const stateRoot = temporaryFolder(context);
  mkdirSync(join(stateRoot, ".locks"));
  writeFileSync(join(stateRoot, ".locks", "demo.7"), '{"pid": 1');
  const lock = await lockCluster(request(stateRoot, 0));
  lock.release();
});

test("cluster lock: a released lock can be acquired by a user who cannot read the old lock file", async (context) => {
  const stateRoot = temporaryFolder(context);
  const left = join(stateRoot, ".locks", "demo.7");
  mkdirSync(join(stateRoot, ".locks"));
  writeFileSync(left, "");
  chmodSync(left, 0o000);
  const elsewhere = temporaryFolder(context);
  const taking = withoutRights(elsewhere, [stateRoot], () => lockCluster(request(stateRoot, 0)));
  (await taking).release();
});

test("cluster lock: a symlink to a cluster shares that cluster's lock", async (context) => {
  const stateRoot = temporaryFolder(context);
  mkdirSync(join(stateRoot, "demo"));
  symlinkSync("demo", join(stateRoot, "alias"));
  const lock = await lockCluster(request(stateRoot, 0));
  const other = lockCluster({ ...request(stateRoot, 0), clusterName: "alias" });
  await assert.rejects(other, { code: "localConflict" });
  lock.release();
});

test("cluster lock: only one of many concurrent commands holds the lock at a time", async (context) => {
  const stateRoot = temporaryFolder(context);
  let holders = 0;
  let turns = 0;
  const takeTurn = async (): Promise<void> => {
    const lock = await lockCluster(request(stateRoot, 20_000));
    holders += 1;
    assert.equal(holders, 1);
    await new Promise(setImmediate);
    holders -= 1;
    turns += 1;
    lock.release();
  };
  await Promise.all(Array.from({ length: 8 }, takeTurn));
  assert.equal(turns, 8);
});

test("cluster lock: clusters whose names share a prefix have separate locks", async (context) => {
  const stateRoot = temporaryFolder(context);
  const one = await lockCluster(request(stateRoot, 0));
  const other = await lockCluster({ ...request(stateRoot, 0), clusterName: "demo.1" });
  one.release();
  other.release();
});
