import assert from "node:assert/strict";
import { test } from "node:test";

import type { RecordedState } from "../../src/recording/recording-file.ts";
import { timeTicks, valueTicks } from "../../src/recording/report-charts.ts";
import { reportPage } from "../../src/commands/understand/report.ts";
import { summarize } from "../../src/recording/run-summary.ts";
import { cutFrom, eventOf, NOON, SyntheticCluster } from "../dash/synthetic.ts";

function recorded() {
  const lines: RecordedState[] = [];
  const cluster = new SyntheticCluster(["n1", "n2", "n3"]);
  const input = cluster.input.bind(cluster);
  cluster.input = (one) => {
    input(one);
    const { state, atMs } = cluster;
    lines.push({ clusterName: "demo", startMs: NOON, atMs, cluster: state, input: one });
  };
  return { cluster, summary: () => summarize(ReadableStream.from(lines), []) };
}

/** A partition, a slow disk, a crash, and two elections that are reported in the wrong order. */
function summaryOfFaults() {
  const { cluster, summary } = recorded();
  cluster.report();
  cluster.pass(1_000);
  cluster.report(["n2"], { faults: cutFrom("n1") });
  cluster.report(["n1"], { faults: cutFrom("n2", "n3"), role: "preCandidate" });
  cluster.pass(4_000);
  cluster.report(["n1"]);
  cluster.report(["n2"], { aimedFaults: [{ kind: "disk", trouble: "slow", delayMs: 80 }] });
  cluster.events("n3", [eventOf(1, "leads term 9", { kind: "electionWon", term: 9 })]);
  cluster.pass(2_000);
  cluster.events("n1", [eventOf(1, "leads term 8", { kind: "electionWon", term: 8 })]);
  cluster.refuse("n3");
  cluster.pass(1_000, ["n3"]);
  return summary();
}

test("HTML report: each fault appears as one time span, even if several nodes report the fault", async () => {
  const { faults } = await summaryOfFaults();
  assert.deepEqual(
    faults.map(({ tooltip, fromMs, toMs }) => [tooltip, fromMs - NOON, toMs - NOON]),
    [
      ["partition: {n1} | {n2 n3}", 1_000, 5_000],
      ["n2 has a slow disk (+80 ms)", 5_000, 8_100],
      ["down: n3", 7_000, 8_100],
    ],
  );
});

test("HTML report: the timeline marks faults, uses readable role names, and lists elections in term order", async () => {
  const page = reportPage(await summaryOfFaults(), []);
  assert.match(page, /<rect[^>]*><title>partition: \{n1\} \| \{n2 n3\}<\/title>/u);
  assert.match(page, /asks for pre-votes, term 7/u);
  assert.doesNotMatch(page, /preCandidate/u);
  assert.match(page, /<td>5 s<\/td><td>n1 leads term 8.*\n.*<td>5 s<\/td><td>n3 leads term 9/u);
});

test("HTML report: shows a node as paused from the time of its last message, not from when the pause was detected", async () => {
  const { cluster, summary } = recorded();
  cluster.report();
  cluster.pass(1_000);
  cluster.pass(3_000, ["n2"]);
  const { faults, rolePeriods } = await summary();
  assert.deepEqual([faults[0]?.fromMs, rolePeriods.at(-1)?.atMs], [NOON + 1_000, NOON + 1_000]);
});

test("HTML report: chart axes have ticks at round numbers", () => {
  const labels = (ticks: readonly { label: string }[]): string =>
    ticks.map(({ label }) => label).join(" | ");
  assert.equal(labels(timeTicks(62_200)), "0 | 10 s | 20 s | 30 s | 40 s | 50 s | 60 s");
  assert.equal(labels(timeTicks(0)), "0");
  assert.match(labels(timeTicks(86_400_000)), /^0 \| 3 h .* 24 h$/u);
  assert.equal(labels(valueTicks(127)), "0 | 50 | 100 | 150");
  assert.equal(labels(valueTicks(0.33)), "0 | 0.1 | 0.2 | 0.3 | 0.4");
});

test("HTML report: a node's outage spans do not overlap, and a one-way link cut is listed once", async () => {
  const { cluster, summary } = recorded();
  cluster.report();
  cluster.pass(3_000, ["n3"]);
  cluster.end("n3", "refused", "connection refused");
  cluster.pass(2_000);
  cluster.end("n3", "silent", "connected, but not responding");
  cluster.pass(1_000);
  cluster.report();
  const cut = { peer: "n3", direction: "to", dropRate: 1, delayMs: 0 } as const;
  cluster.report(["n1"], { faults: [cut], aimedFaults: [{ ...cut, kind: "link", jitterMs: 0 }] });
  cluster.pass(1_000);
  assert.deepEqual(
    (await summary()).faults.map(({ kind, fromMs, toMs }) => [kind, fromMs - NOON, toMs - NOON]),
    [
      ["no reply", 0, 3_000],
      ["down", 3_000, 6_000],
      ["partition", 6_000, 7_000],
    ],
  );
});
