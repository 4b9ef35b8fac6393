import assert from "node:assert/strict";
import { test } from "node:test";
import { describe, summarizeFollowers, findRegressions } from "./report.ts";
import type { Measurement } from "./run.ts";
import { formatTables } from "./tables.ts";
import { formatFixedRates } from "./fixed-rate-table.ts";

function measured(system: string, round: number, perSecond: number): Measurement {
  const figures = { perSecond, p50Ms: 1, p99Ms: 2, maxMs: 3, failed: 0, clientUs: 0 };
  const costs = {
    leaderUs: 9,
    leaderLoopUs: 7,
    followerUs: 5,
    writtenBytes: 700,
    flushes: 0.1,
    residentBytes: 2e8,
  };
  return { system, workload: "put-1", round, figures, costs };
}

test("bench: the report shows the quotient of the medians that it prints", () => {
  // The median of the rounds' own ratios would be 2.
  const ours = [measured("a", 1, 300), measured("a", 2, 60), measured("a", 3, 330)];
  const theirs = [measured("b", 1, 100), measured("b", 2, 30), measured("b", 3, 220)];
  const text = describe([...ours, ...theirs], ["a", "b"]);
  assert.match(text, /^put-1\n {2}a +300\/s \(60 to 330\) {2}p50 1\.0 ms/u);
  assert.match(text, /\n {2}a to b: 3\.00$/u);
});

test("bench: a workload counts as a regression only if it is clearly slower in every round", () => {
  const others = [measured("b", 1, 100), measured("b", 2, 100), measured("a", 1, 50)];
  assert.deepEqual(findRegressions([...others, measured("a", 2, 80)], "a", "b"), ["put-1"]);
  assert.deepEqual(findRegressions([...others, measured("a", 2, 95)], "a", "b"), []);
});

test("bench: lower values count as better for idle CPU use and for failover time", () => {
  const idle = (system: string, nodeUs: number): Measurement => {
    const one = measured(system, 1, 1);
    assert.ok(one.costs !== null);
    return {
      ...one,
      workload: "idle",
      costs: { ...one.costs, leaderUs: nodeUs, followerUs: nodeUs },
    };
  };
  const failover = (system: string, p50Ms: number): Measurement => {
    const one = measured(system, 1, 0);
    return { ...one, workload: "failover", figures: { ...one.figures, p50Ms }, costs: null };
  };
  const all = [idle("a", 10_000), idle("b", 20_000), failover("a", 40), failover("b", 30)];
  assert.deepEqual(findRegressions(all, "a", "b"), ["failover"]);
  const puts = [measured("a", 1, 12_345), measured("b", 1, 1000)];
  assert.deepEqual(
    formatTables([...all, ...puts], ["a", "b"])
      .split("\n")
      .slice(2),
    [
      "| put, 1 client | 12,300/s | 2; 3 ms | 1,000/s | 2; 3 ms | 12.35 (12.35 to 12.35) |",
      "| CPU of an idle cluster, share of a core | 3 % |  | 6 % |  | 2.00 (2.00 to 2.00) |",
      "| writes stop after the leader is killed | 40 ms |  | 30 ms |  | 0.75 (0.75 to 0.75) |",
      "",
      "Each figure is the median of the rounds, and a ratio is the quotient of its row. The range of the rounds follows it. Above 1, Quorate is better.",
    ],
  );
});

test("bench: one table compares both of Quorate's APIs with etcd", () => {
  const rates = { quorate: [300, 200, 400], etcd: [100, 100, 100], "etcd-api": [50, 70, 60] };
  const all = Object.entries(rates).flatMap(([system, rounds]) =>
    rounds.map((rate, at) => measured(system, at + 1, rate)),
  );
  assert.deepEqual(formatTables(all, Object.keys(rates)).split("\n").slice(0, -2), [
    "| workload | Quorate | p99; slowest | etcd | p99; slowest | ratio | ratio through the etcd API |",
    "| --- | --: | --: | --: | --: | --: | --: |",
    "| put, 1 client | 300/s | 2; 3 ms | 100/s | 2; 3 ms | 3.00 (2.00 to 4.00) | 0.60 (0.50 to 0.70) |",
  ]);

  // etcd's API has no commands, so it skips that workload.
  const withoutApi = all.filter(({ system }) => system !== "etcd-api");
  assert.match(formatTables(withoutApi, Object.keys(rates)), /\(2\.00 to 4\.00\) \| +\|$/mu);
});

test("bench: the comparison of two followers' CPU use is not biased by their order or by changes in machine speed", () => {
  // The second place costs a fifth more, and the machine is half as fast in the second round.
  const judged = (ourCost: number) =>
    summarizeFollowers(
      [
        { oursUs: 10 * ourCost, theirsUs: 12 },
        { oursUs: 24 * ourCost, theirsUs: 20 },
      ],
      "old",
    );
  assert.match(judged(1).text, /quorate to old: 1\.00 \(rounds: 1\.20 0\.83\)$/u);
  assert.match(judged(1.1).text, /quorate to old: 0\.91 /u);
  assert.deepEqual(
    [0.8, 1, 1.04, 1.1].map((cost) => judged(cost).isLoss),
    [false, false, false, true],
  );
});

test("bench: when the request rate is fixed, higher tail latency counts as a regression", () => {
  const steady = (system: string, p999Ms: number): Measurement => {
    const one = measured(system, 1, 30_000);
    const get = { p50Ms: 1, p99Ms: 2, p999Ms: 3, maxMs: 99 };
    const mixed = { get, put: { ...get, p999Ms }, txn: get, watch: get };
    return { ...one, workload: "steady", figures: { ...one.figures, mixed } };
  };
  const both = [steady("a", 40), steady("b", 10)];
  const [table = ""] = formatFixedRates([...both, measured("a", 1, 1)]);
  assert.match(table, /^put: p99\.9, ms +40\.00 +10\.00 +0\.25 /mu);
  assert.match(table, /^CPU of three members, % of a core +57\.00 /mu);
  assert.match(table, /^disk writes of a member, MB\/s +7\.00 /mu);
  assert.deepEqual(
    [findRegressions(both, "a", "b"), findRegressions(both, "b", "a")],
    [["steady"], []],
  );
});
