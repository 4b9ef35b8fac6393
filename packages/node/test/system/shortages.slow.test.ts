import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { readdirSync } from "node:fs";
import { connect } from "node:net";
import type { Socket } from "node:net";
import { test } from "node:test";
import type { TestContext } from "node:test";
import type { Daemon } from "@quorate/testkit/daemon";
import { Daemons } from "@quorate/testkit/daemons";
import { bytes, RawClient } from "../server/raw-client.ts";

const SNAPSHOT_LOG_BYTES = 65_536;

/** A node that leads alone. */
async function startOne(t: TestContext, ...more: string[]): Promise<Daemon> {
  const flags = ["--snapshot-log-bytes", String(SNAPSHOT_LOG_BYTES), ...more];
  return (await Daemons.start(t, { flags })).waitForLeader();
}

function isInstalled(command: string, flag: string): boolean {
  return process.platform === "linux" && spawnSync(command, [flag]).error === undefined;
}

test("quorated: when out of file descriptors, the node keeps serving, warns, and postpones its snapshot", async (t) => {
  if (!isInstalled("prlimit", "--version")) {
    t.skip("prlimit, which limits open files, is not installed");
    return;
  }
  const daemon = await startOne(t);
  const client = await RawClient.connect(daemon.address);
  const limit = readdirSync(`/proc/${daemon.pid}/fd`).length + 4;
  const limited = ["--pid", String(daemon.pid), `--nofile=${limit}`];
  assert.equal(spawnSync("prlimit", limited).status, 0);
  const idle: Socket[] = [];
  t.after(() => {
    for (const socket of idle) socket.destroy();
  });
  // As many as take every descriptor; the others are turned away.
  for (let count = 0; count < 10; count += 1) {
    const socket = connect(daemon.port, "127.0.0.1").on("error", () => undefined);
    idle.push(socket);
    await once(socket, "connect");
  }
  const value = new Uint8Array(SNAPSHOT_LOG_BYTES / 4);
  for (let count = 0; count < 8; count += 1) {
    const put = await client.ask({ type: "Put", key: bytes("k"), value });
    assert.equal(put.type, "PutReply");
  }
  const told = await daemon.waitForLog(({ shortage }) => typeof shortage === "string");
  assert.match(String(told["msg"]), /no free file descriptor.*ulimit -n/u);
  const status = await client.ask({ type: "Status" });
  assert.ok(status.type === "StatusReply");
  assert.equal(status.status.storageShortage, "this process has no free file descriptor");
  for (const socket of idle) socket.destroy();
  await daemon.waitForLog(({ event }) => event === "snapshotTaken");
  client.close();
});

test("quorated: an exhausted disk quota is reported, and writes wait as on a full disk", async (t) => {
  if (!isInstalled("strace", "-V")) {
    t.skip("strace, which makes writes fail with EDQUOT, is not installed");
    return;
  }
  // A leader steps down if a write takes an election timeout.
  const daemon = await startOne(t, "--election-timeout-ms", "3000");
  const client = await RawClient.connect(daemon.address);
  await client.ask({ type: "Get", key: bytes("k"), consistency: "linearizable" });
  // Paused, the node cannot meet the quota with a write of its own before it has accepted the put.
  process.kill(daemon.pid, "SIGSTOP");
  const inject = "inject=pwrite64:error=EDQUOT";
  const strace = spawn("strace", ["-f", "-p", String(daemon.pid), "-e", inject], {
    stdio: ["ignore", "ignore", "pipe"],
  });
  t.after(() => strace.kill("SIGKILL"));
  await once(strace.stderr, "data");
  const put = client.ask({ type: "Put", key: bytes("k"), value: bytes("v") }, 60_000);
  await new Promise(setImmediate);
  process.kill(daemon.pid, "SIGCONT");
  const told = await daemon.waitForLog(({ shortage }) => typeof shortage === "string");
  assert.match(String(told["msg"]), /user's disk quota is exhausted/u);
  strace.kill("SIGTERM");
  await once(strace, "exit");
  const reply = await put;
  assert.equal(reply.type, "PutReply", "it was kept, and written when there was room");
  client.close();
});
