import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";

import { freePorts } from "@quorate/testkit/free-ports";
import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import {
  UnfinishedStartError,
  waitUntilReady,
} from "../../src/local-cluster/processes/readiness.ts";
import type { StartWaitOptions } from "../../src/local-cluster/processes/readiness.ts";
import type { LocalNodeState } from "../../src/local-cluster/local-cluster.ts";
import { localNode } from "./stored-folders.ts";

/** Waits for a node whose process runs and never listens; it says that it is at 43 %. */
async function waitFor(
  context: TestContext,
  wait: Partial<StartWaitOptions>,
  state: LocalNodeState = "running",
): Promise<unknown> {
  const dataDirectory = temporaryFolder(context);
  const told = { pid: process.pid, percent: 43, doing: "loading its snapshot", moves: 7 };
  writeFileSync(join(dataDirectory, "starting.json"), JSON.stringify(told));
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const getReport = () => localNode({ address, port, state, pid: process.pid, dataDirectory });
  const target = { address, clusterId: null, nodeId: "n1" };
  const exited = new Promise<never>(() => undefined);
  const { signal } = new AbortController();
  const limits = { stallMs: 60_000, totalMs: null, detachIfSlow: false, signal };
  return waitUntilReady({ target, exited, getReport }, { ...limits, ...wait }).catch(
    (error: unknown) => error,
  );
}

test("node startup: when a node stalls, the CLI reports how far the node got and leaves it running", async (context) => {
  const error = await waitFor(context, { stallMs: 100 });
  assert.ok(error instanceof UnfinishedStartError);
  assert.equal(error.message, "n1 stalled while starting: it is at 43 %");
  assert.match(error.why.join("\n"), /no progress for 100 ms: its disk may be stalled/u);
  assert.match(error.why.join("\n"), /it was left running/u);
});

test("node startup: when a node stalls because its process is paused, the CLI suggests 'quorate resume'", async (context) => {
  const error = await waitFor(context, { stallMs: 100 }, "paused");
  assert.ok(error instanceof UnfinishedStartError);
  assert.match(error.why.join("\n"), /its process is paused/u);
  assert.equal(error.remedies[0], "quorate resume n1");
});

test("waiting for nodes to start fails with a 'checkFailed' error when the total timeout expires", async (context) => {
  const error = await waitFor(context, { totalMs: 100 });
  assert.ok(error instanceof UnfinishedStartError);
  assert.equal(error.code, "checkFailed");
  assert.equal(error.message, "n1 is not ready after 100 ms: it is at 43 %");
});

test("readiness: with detachIfSlow, the CLI stops waiting for a slow-starting node and reports no error", async (context) => {
  assert.equal(await waitFor(context, { detachIfSlow: true }), null);
});
