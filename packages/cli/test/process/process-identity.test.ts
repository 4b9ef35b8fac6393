import assert from "node:assert/strict";
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { mkdirSync } from "node:fs";
import { test, type TestContext } from "node:test";

import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import { until } from "@quorate/testkit/eventually";
import { freePorts } from "@quorate/testkit/free-ports";
import { killOnExit } from "@quorate/testkit/process-exit";
import { writeClusterFile } from "../../src/local-cluster/folders/cluster-file.ts";
import { LocalCluster } from "../../src/local-cluster/local-cluster.ts";
import { firstTakenPort } from "../../src/local-cluster/processes/ports.ts";
import type { ProcessIdentity } from "../../src/process/process-identity.ts";
import {
  observeProcess,
  signalProcess,
  stateOfProcess,
} from "../../src/process/process-identity.ts";
import { readRunFile, writeRunFile } from "../../src/local-cluster/folders/run-file.ts";

/** Starts a process that is killed when the test ends. */
async function startProcess(
  context: TestContext,
): Promise<ChildProcess & { readonly pid: number }> {
  const child = spawn(process.execPath, ["-e", "setInterval(() => {}, 1e6); console.log('up')"]);
  killOnExit(child);
  context.after(() => child.kill("SIGKILL"));
  await once(child.stdout, "data");
  assert.ok(child.pid !== undefined);
  return child as ChildProcess & { readonly pid: number };
}

function identify(pid: number): ProcessIdentity {
  const startTime = observeProcess(pid)?.startTime;
  assert.ok(startTime !== undefined);
  return { pid, startTime };
}

const SYNCING_SERVER = `const fs = require("node:fs");
const [, path, port] = process.argv;
const file = fs.openSync(path, "w");
const write = () => fs.write(file, Buffer.alloc(1 << 20), 0, 1 << 20, 0, () => fs.fsync(file, write));
write();
require("node:net").createServer().listen(port, "127.0.0.1", () => setTimeout(() => console.log("up"), 30));`;

test(
  "process identity: a killed process is reported as gone only once its port is free",
  { skip: process.platform === "linux" ? false : "looks into /proc" },
  async (context) => {
    const path = join(temporaryFolder(context), "data");
    for (const port of await freePorts(10)) {
      const child = spawn(process.execPath, ["-e", SYNCING_SERVER, path, String(port)]);
      killOnExit(child);
      await once(child.stdout, "data");
      const itself = identify(child.pid ?? 0);
      signalProcess(itself, "SIGKILL");
      while (stateOfProcess(itself) !== "gone");
      assert.equal(await firstTakenPort("127.0.0.1", [port]), null);
    }
  },
);

test("process identity: a process is identified by both its pid and its start time", async (context) => {
  const child = await startProcess(context);
  const itself = identify(child.pid);
  assert.equal(stateOfProcess(itself), "running");
  assert.equal(stateOfProcess({ ...itself, startTime: "another" }), "recycled");
  const exit = once(child, "exit");
  assert.equal(signalProcess(itself, "SIGKILL"), true);
  await exit;
  assert.equal(stateOfProcess(itself), "gone");
  assert.equal(signalProcess(itself, "SIGKILL"), false);
});

test("process identity: a process is reported as paused after SIGSTOP, and as running after SIGCONT", async (context) => {
  const child = await startProcess(context);
  const itself = identify(child.pid);
  signalProcess(itself, "SIGSTOP");
  await until("the process to be paused", () => stateOfProcess(itself) === "paused", 1);
  signalProcess(itself, "SIGCONT");
  await until("the process to be running", () => stateOfProcess(itself) === "running", 1);
});

test("process identity: a recycled pid is never signalled", async (context) => {
  const foreign = await startProcess(context);
  const stateRoot = temporaryFolder(context);
  const directory = join(stateRoot, "demo");
  const file = {
    name: "demo",
    clusterId: "demo-1",
    createdAt: new Date().toISOString(),
    directory,
    bootstrapped: true,
    removedIds: [],
    nodes: [{ id: "n1", host: "127.0.0.1", port: 1, joining: false }],
  };
  writeClusterFile(stateRoot, file);
  const nodeDirectory = join(directory, "nodes", "n1");
  mkdirSync(nodeDirectory, { recursive: true });
  writeRunFile(nodeDirectory, {
    pid: foreign.pid,
    startTime: "an earlier process",
    bootId: "b",
    address: "127.0.0.1:1",
    softwareVersion: "0.8.0",
    startedAt: new Date().toISOString(),
    lastExit: null,
  });
  let exited = false;
  foreign.once("exit", () => (exited = true));

  const cluster = LocalCluster.open(stateRoot, "demo");
  assert.ok(cluster !== null);
  assert.equal(cluster.node("n1").state, "down");
  assert.equal(cluster.node("n1").pidRecycled, true);
  assert.equal(cluster.signal("n1", "SIGSTOP"), null);
  assert.equal(await cluster.kill("n1", "test"), null);
  assert.equal(await cluster.stop("n1", 10, "test"), null);

  assert.equal(observeProcess(foreign.pid)?.paused, false);
  assert.equal(exited, false);
  assert.equal(readRunFile(nodeDirectory)?.lastExit, null);
});

test("process identity: on macOS, a process is recognized after a time zone change", (t) => {
  const env = { ...process.env, LC_ALL: "C", TZ: "CET-1" };
  const ps = spawnSync("ps", ["-o", "lstart=", "-p", String(process.pid)], {
    env,
    encoding: "utf8",
  });
  if (ps.status !== 0) return t.skip("needs ps");
  t.mock.property(process, "platform", "darwin");
  t.mock.property(process, "env", env);
  const itself = identify(process.pid);
  env.TZ = "EST5";
  assert.equal(stateOfProcess(itself), "running");
  assert.equal(stateOfProcess({ ...itself, startTime: "Thu Jan 1 00:00:00 1970 UTC" }), "recycled");
});
