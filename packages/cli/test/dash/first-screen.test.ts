import assert from "node:assert/strict";
import { test } from "node:test";
import { countUncachedEntries } from "../../src/dash-state/recent-entries.ts";
import { frameLines } from "../../src/dash/screens/frame.ts";
import { createPaint } from "../../src/dash/text/paint.ts";
import { afterFailover, driven } from "./driven.ts";
import { SITUATIONS } from "./situations.ts";
import { eventOf, statusOf } from "./synthetic.ts";

const SIZES = [
  { columns: 80, rows: 24 },
  { columns: 120, rows: 40 },
];

const ENTRIES = ["openSession", "put", "closeSession", "maintain", "noop"].map((kind, at) => ({
  index: 1043 + at,
  term: 7,
  kind,
  text: kind,
}));

test("dashboard: a put entry is highlighted and stays visible among dimmed internal entries", () => {
  const { cluster, press } = driven();
  const paint = createPaint("256");
  cluster.input({ kind: "entries", entries: ENTRIES });
  for (const size of SIZES) {
    const text = frameLines(press(), size, { colours: "256", ascii: false }).join("\n");
    assert.ok(text.includes(paint.tone("dim", "7│7│")));
    if (size.columns >= 120) assert.ok(text.includes(paint.term(7, "7 put", "solid")));
    assert.ok(text.includes(paint.tone("bold", " entry 1044  put")));
    assert.ok(text.includes(paint.tone("dim", " entry 1047  noop")));
  }
});

test("dashboard: fetches only log entries that are new or were overwritten", () => {
  const { cluster } = driven();
  cluster.input({ kind: "entries", entries: ENTRIES });
  const logTail = [
    { term: 7, count: 9 },
    { term: 8, count: 3 },
  ];
  assert.deepEqual(
    [{}, { lastLogIndex: 1049 }, { logTail }].map((log) =>
      countUncachedEntries(cluster.state.entries, statusOf("n2", cluster.ids, log)),
    ),
    [0, 2, 3],
  );
});

test("dashboard: graphs appear under load and disappear when the cluster is idle", () => {
  const { cluster, screen } = SITUATIONS.healthy();
  assert.match(screen(), /Requests\/s[^]*Commit, ms/u);
  cluster.pass(31_000);
  assert.doesNotMatch(screen(), /Requests\/s|Commit, ms/u);
  for (let at = 0; at < 6; at += 1) {
    cluster.report(cluster.ids, { readsServed: 9000 + at });
    cluster.pass(500);
  }
  assert.match(screen(), /Requests\/s/u);
  assert.doesNotMatch(screen(), /Commit, ms/u);
});

test("dashboard: the latest election win stays visible after many later events", () => {
  const { cluster, press } = afterFailover();
  cluster.events("n4", [eventOf(2, "won", { kind: "electionWon", term: 8 })]);
  for (let at = 3; at < 30; at += 1) {
    cluster.events("n4", [eventOf(at, `event ${at}`, { term: 8 })]);
  }
  for (const size of SIZES) {
    const lines = frameLines(press(), size, { colours: "none", ascii: false });
    assert.match(lines.join("\n"), /n4 +won[^]*event 29/u);
  }
});
