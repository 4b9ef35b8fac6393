import assert from "node:assert/strict";
import { test } from "node:test";
import type { NodeStatus } from "@quorate/wire";
import { logPanel } from "../../src/dash/widgets/log-panel.ts";
import { nodeTable } from "../../src/dash/widgets/node-table.ts";
import { createPaint } from "../../src/dash/text/paint.ts";
import { SyntheticCluster } from "./synthetic.ts";

/** The leader's line in the log panel and in the node table, when n1 has three more entries. */
function leaderLines(follower: Partial<NodeStatus>): string[] {
  const cluster = SyntheticCluster.healthy(["n1", "n2", "n3"]);
  cluster.report(["n1"], { lastLogIndex: 1050, ...follower });
  const view = cluster.view();
  const shown = { rows: view.rows, selectedId: null };
  const paint = createPaint("none");
  return [
    logPanel(view, shown, 100, paint),
    nodeTable(view, shown, { columns: 100, logShare: 1 / 5 }, paint).lines,
  ].map((lines) => lines.find((line) => /^\W+n2 /u.test(line)) ?? "");
}

test("dashboard: the leader's log includes new entries that so far only a follower has reported", () => {
  const lines = leaderLines({ commitIndex: 1048, logTail: [{ term: 7, count: 19 }] });
  for (const line of lines) assert.match(line, /│7┃7│7 *│ /u);
});

test("dashboard: does not draw a follower's stale entries in the leader's log", () => {
  const lines = leaderLines({
    commitIndex: 1000,
    lastLogTerm: 6,
    logTail: [{ term: 6, count: 52 }],
  });
  for (const line of lines) assert.match(line, /^[^!]*│7 *│ {5}/u);
});

test("dashboard: updates the leader's log indexes from a follower's more recent status", () => {
  const figuresWith = (follower: Partial<NodeStatus>, leader: Partial<NodeStatus> = {}) => {
    const cluster = new SyntheticCluster(["n1", "n2", "n3"]);
    cluster.report(cluster.ids, leader);
    cluster.report(["n1"], follower);
    const status = cluster.view().rows[1]?.status;
    return [status?.lastLogIndex, status?.commitIndex];
  };
  assert.deepEqual(figuresWith({ commitIndex: 1047 }), [1047, 1047]);
  assert.deepEqual(figuresWith({ lastLogIndex: 1050, commitIndex: 1049 }), [1050, 1049]);
  assert.deepEqual(figuresWith({ commitIndex: 1047, currentTerm: 8 }), [1047, 1045]);
  assert.deepEqual(figuresWith({ commitIndex: 1031 }, { commitIndex: 1030 }), [1047, 1030]);
});
