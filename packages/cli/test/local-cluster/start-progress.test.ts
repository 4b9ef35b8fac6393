import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test, type TestContext } from "node:test";

import { temporaryFolder } from "@quorate/testkit/temporary-folder";
import type { LocalNodeReport } from "../../src/local-cluster/local-cluster.ts";
import {
  describeStartingNodes,
  inferStartProgress,
  readStartProgress,
} from "../../src/local-cluster/processes/start-progress.ts";
import { progressLine } from "../../src/commands/local/while-starting.ts";
import { localNode } from "./stored-folders.ts";

/**
 * A node whose process is running. `told` is the content of its starting.json, or null if there is
 * none.
 */
function runningNode(context: TestContext, id: string, told: string | null): LocalNodeReport {
  const dataDirectory = temporaryFolder(context);
  if (told !== null) writeFileSync(join(dataDirectory, "starting.json"), told);
  const latestRun = {
    pid: 77,
    startTime: "1",
    bootId: null,
    address: "127.0.0.1:1",
    softwareVersion: null,
    startedAt: "2026-01-01T00:00:00.000Z",
    lastExit: null,
  };
  return localNode({ id, latestRun, dataDirectory });
}

const at = (percent: number, pid = 77): string =>
  `${JSON.stringify({ pid, percent, doing: "reading its log", moves: 3 })}   \n`;

test("start progress: the progress file is ignored unless it is valid and from the running process", (context) => {
  const node = runningNode(context, "n1", at(43));
  assert.equal(readStartProgress(node)?.percent, 43);
  assert.equal(readStartProgress({ ...node, pid: 78 }), null, "one that was killed wrote it");
  assert.equal(readStartProgress({ ...node, pid: null }), null);
  assert.equal(readStartProgress(runningNode(context, "n1", '{"pid":77,"per')), null);
  assert.equal(readStartProgress(runningNode(context, "n1", null)), null);
});

test("a node that does not reply is shown as 'starting', unless it has already replied since it was launched", (context) => {
  const node = runningNode(context, "n1", null);
  assert.equal(inferStartProgress(node, null)?.percent, 0);
  assert.ok(node.latestRun !== null);
  assert.equal(
    inferStartProgress({ ...node, latestRun: { ...node.latestRun, bootId: "b" } }, null),
    null,
  );
});

test("start progress: shows each node's percentage when two nodes are starting, and a summary when six are", (context) => {
  const nodes = [7, 8, 9, 10, 11, 12].map((percent) =>
    runningNode(context, `n${percent}`, at(percent)),
  );
  const [first, second] = nodes;
  assert.ok(first !== undefined && second !== undefined);
  assert.equal(
    describeStartingNodes([first, { ...second, state: "paused" }]),
    "starting: n7 7 %, n8 paused at 8 %",
  );
  assert.equal(describeStartingNodes(nodes), "starting: 6 nodes, the slowest at 7 %");
  assert.equal(describeStartingNodes([runningNode(context, "n1", null)]), "");
});

test("the progress line says whether Ctrl-C deletes the cluster", () => {
  assert.match(
    progressLine("starting: n1 4 %", true),
    /Ctrl-C cancels and deletes the new cluster$/u,
  );
  assert.match(progressLine("starting: n1 4 %", false), /Ctrl-C stops waiting$/u);
});
