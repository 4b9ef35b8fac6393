import assert from "node:assert/strict";
import { test } from "node:test";

import { checkNodeOptions } from "../../src/embedding/check-options.ts";
import { startCluster, startNode } from "../../src/embedding/index.ts";

/** It lacks `dataDirectory`, so that no node starts even if a mistake goes unnoticed. */
const NODE = { id: "n1", members: { n1: "127.0.0.1:1" } };

test("startNode: a misnamed or misplaced option is rejected, and the error suggests the correct form", async () => {
  for (const [mistake, message] of [
    [{ dataDir: "data" }, /^dataDir: is not an option; write dataDirectory$/u],
    [{ cluster_id: "prod" }, /write clusterId$/u],
    [{ stateMachine: {} }, /write application$/u],
    [{ electionTimeout: 600 }, /write settings: \{ "election-timeout-ms": 600 \}$/u],
    [{ settings: { "cluster-id": "prod" } }, /use the option clusterId$/u],
    [{ onFailure: "exit" }, /^onFailure: is not a function$/u],
  ] as const) {
    await assert.rejects(startNode({ ...NODE, ...mistake } as never), { code: "config", message });
  }
});

test("startNode: extra properties in the options are accepted, with a warning if they resemble a setting", (t) => {
  const warn = t.mock.method(process, "emitWarning", () => undefined);
  checkNodeOptions({ ...NODE, dataDirectory: "data", name: "billing", dir: ".", port: 80 });
  assert.equal(warn.mock.callCount(), 0);
  checkNodeOptions({ ...NODE, dataDirectory: "data", logLevel: "debug" });
  assert.match(String(warn.mock.calls[0]?.arguments[0]), /settings: \{ "log-level": "debug" \}/u);
});

test("startCluster: a misnamed, invalid or ineffective option is rejected with an explanation", async () => {
  for (const [options, message] of [
    [5, /^options: 5 is not an object$/u],
    [{ size: 0.5 }, /^size: 0.5 is not a whole number$/u],
    [{ nodes: 5 }, /^nodes: is not an option; write size$/u],
    [{ dataDir: "data" }, /^dataDir: has no effect/u],
    [{ settings: { "data-dir": "data" } }, /^data-dir: has no effect/u],
    [{ daemons: true, settings: { "log-level": undefined } }, /^log-level: /u],
    [{ daemons: true, settings: { "heartbeat-ms": false } }, /^heartbeat-ms: /u],
    [{ daemons: true, settings: { "tick-ms": 7 } }, /not a multiple of tick-ms/u],
  ] as const) {
    const stopped = startCluster(options as never).then((cluster) => cluster.stop());
    await assert.rejects(stopped, { code: "config", message });
  }
});
