import assert from "node:assert/strict";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { QuorateClient } from "@quorate/client/lib";
import { realTimeMs } from "@quorate/testkit/real-time";
import { isSlow, SLOW } from "@quorate/wire";
import { LocalQuorate } from "./local-quorate.ts";

test("up --slow: messages are delayed, and a killed leader is detected only by the election timeout", async (t) => {
  const quorate = await LocalQuorate.prepare(t);
  const tookMs = async (...args: string[]): Promise<number> => {
    const beganMs = realTimeMs();
    await quorate.succeed(...args);
    return realTimeMs() - beganMs;
  };
  await quorate.up("--slow");
  await quorate.succeed("heal");
  assert.ok((await tookMs("put", "x", "1")) >= 2 * SLOW.messageDelayMs);
  assert.equal((await quorate.status()).health, "healthy");

  const endpoints = [0, 1, 2].map((at) => `127.0.0.1:${quorate.basePort + at}`).join();
  const outageMs =
    (await tookMs("kill", "leader")) + (await tookMs("put", "y", "2", "--endpoints", endpoints));
  assert.ok(outageMs >= SLOW.electionTimeoutMs, `${outageMs} ms`);
  assert.equal(await quorate.succeed("get", "x"), "1\n");
});

test("up --slow: the cluster stays slowed down until it is started with --no-slow", async (t) => {
  const quorate = await LocalQuorate.prepare(t);
  const address = `127.0.0.1:${quorate.basePort}`;
  const isSlowAfterUp = async (...flags: string[]): Promise<boolean> => {
    await quorate.up("-n", "1", "--no-wait", ...flags);
    await quorate.succeed("status", "--wait", "leader");
    await using client = new QuorateClient({ endpoints: [address] });
    return isSlow(await client.status(address));
  };
  assert.equal(await isSlowAfterUp("--slow"), true);
  assert.equal(await isSlowAfterUp("--fresh", "-y"), true);
  assert.match((await quorate.fail(9, "up", "--no-slow")).stderr, /is running with --slow/u);
  await quorate.succeed("down");
  rmSync(join(quorate.stateHome, "quorate", "demo", "cluster.json"));
  assert.equal(await isSlowAfterUp(), true);
  await quorate.succeed("down");
  assert.equal(await isSlowAfterUp("--no-slow"), false);
});

test("up --slow: a leader without a majority keeps a write, and commits it when the followers return", async (t) => {
  const quorate = await LocalQuorate.prepare(t);
  await quorate.up("--slow", "-n", "2");
  await quorate.succeed("put", "x", "1");
  await quorate.succeed("kill", "follower");
  const get = await quorate.fail(5, "get", "x", "--timeout", "7s");
  assert.match(get.stderr, /no majority: n\d leads/u);
  await quorate.fail(6, "put", "x", "2", "--timeout", "8s");
  await quorate.succeed("start");
  await quorate.succeed("put", "y", "1");
  assert.equal(await quorate.succeed("get", "x"), "2\n");
});
