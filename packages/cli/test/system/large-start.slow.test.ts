import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import type { TestContext } from "node:test";

import { addKeys } from "../../../sim/src/disk/add-keys.ts";

import { eventually } from "@quorate/testkit/eventually";
import { pause } from "@quorate/testkit/real-time";
import { stateOfProcess } from "../../src/process/process-identity.ts";
import { readStartProgress } from "../../src/local-cluster/processes/start-progress.ts";
import { LocalQuorate } from "./local-quorate.ts";

const IS_LONG = process.env["QUORATE_LONG_TESTS"] === "1";
const KEYS = IS_LONG ? 2_400_000 : 120_000;
const NODES = IS_LONG ? 3 : 1;

/** A cluster that is down and has so many keys that it takes a while to start. */
async function largeCluster(context: TestContext): Promise<LocalQuorate> {
  const quorate = await LocalQuorate.prepare(context, NODES);
  await quorate.up("-n", String(NODES));
  await quorate.succeed("down");
  for (let number = 1; number <= NODES; number++) {
    await addKeys(join(quorate.nodeDirectory(`n${number}`), "data"), KEYS);
  }
  return quorate;
}

/**
 * Runs n1 in short bursts, and leaves it paused once it has reported its progress. This makes its
 * start slow on any machine, and the progress is read only while it cannot change.
 */
async function holdWhileStarting(quorate: LocalQuorate): Promise<void> {
  const run = quorate.runFile("n1");
  const node = { pid: run.pid, dataDirectory: join(quorate.nodeDirectory("n1"), "data") };
  for (;;) {
    process.kill(run.pid, "SIGSTOP");
    await pause(30);
    await eventually("n1 to pause", () => (stateOfProcess(run) === "paused" ? true : null));
    if (readStartProgress(node) !== null) return;
    assert.equal(quorate.runFile("n1").bootId, null, "n1 started without telling how far it is");
    process.kill(run.pid, "SIGCONT");
    await pause(5);
  }
}

/** Presses Ctrl-C while `up` waits for its nodes, and returns what it said. */
async function interruptUp(quorate: LocalQuorate): Promise<string> {
  const before = quorate.runFile("n1").pid;
  const child = quorate.spawn(["up"]);
  assert.ok(child.stderr !== null);
  const told = text(child.stderr);
  await eventually("n1 to be started", () => (quorate.runFile("n1").pid === before ? null : true));
  await holdWhileStarting(quorate);
  child.kill("SIGINT");
  const [code] = (await once(child, "exit")) as [number | null];
  assert.equal(code, 130);
  return told;
}

test(`quorate up: the nodes keep loading their ${KEYS} keys after the command is interrupted or times out`, async (context) => {
  const quorate = await largeCluster(context);
  assert.match(
    await interruptUp(quorate),
    /n1.* (?:is|are) still running \(starting: n1 (?:paused at )?\d+ %/u,
  );
  const { pid } = quorate.runFile("n1");

  assert.match(await quorate.succeed("ps"), /n1\tpaused \(starting, \d+ %\)/u);
  assert.match(await quorate.succeed("up", "--no-wait"), /^! starting: n1 paused at \d+ %/mu);
  const late = await quorate.fail(8, "up", "--wait", "100ms");
  assert.match(late.stderr, /^error: the nodes are not ready yet, and are still starting/u);

  process.kill(pid, "SIGCONT");
  assert.match(await quorate.succeed("up"), /n\d leads term/u);
  assert.equal(quorate.runFile("n1").pid, pid, "the node was ended and started again");
  assert.equal(await quorate.succeed("get", `key-${KEYS - 1}`), `${"v".repeat(100)}\n`);
});

test("quorate up: reports a node that cannot start, and leaves the other nodes running", async (context) => {
  const quorate = await LocalQuorate.prepare(context);
  await quorate.up();
  await quorate.succeed("down");
  const database = join(quorate.nodeDirectory("n1"), "data", "raft.db");
  writeFileSync(database, "no database, but long enough to be looked at".repeat(100));
  const { stderr } = await quorate.fail(1, "up");
  // If the other nodes start slowly, their progress is printed first.
  assert.match(stderr, /^error: n1 exited with code \d+ while starting$/mu);
  assert.match(stderr, /n2, n3 are still running/u);
  await quorate.succeed("status", "--wait", "leader", "--timeout", "30s");
  assert.equal(quorate.livingProcesses().length, 2);
});
