import assert from "node:assert/strict";
import { test } from "node:test";
import { RequestError } from "@quorate/client/lib";
import { countUncachedEntries } from "../../src/dash-state/recent-entries.ts";
import { writeFailureMessage } from "../../src/dash/controls/write-key.ts";
import { diagramLines } from "../../src/dash/diagram/draw.ts";
import { liveScene } from "../../src/dash/diagram/live-scene.ts";
import { sceneEntry } from "../../src/dash/diagram/scene-entry.ts";
import { frameLines } from "../../src/dash/screens/frame.ts";
import { createPaint } from "../../src/dash/text/paint.ts";
import { statusLine } from "../../src/dash/widgets/footer.ts";
import { leaderTimeline } from "../../src/dash/widgets/leader-band.ts";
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
    assert.ok(text.includes(paint.term(7, "7 put", "solid")));
    assert.ok(text.includes(paint.tone("bold", " entry 1044         put")));
    assert.ok(text.includes(paint.tone("dim", " entries 1045–1046  bookkeeping")));
    assert.match(text, /entry 1047 +noop/u);
  }
});

/** Three nodes with these entries, of which each `noop` begins a term. Returns each node's boxes. */
function boxesOf(kinds: string, size: (typeof SIZES)[number], n3Lacks = 0): string[] {
  const { cluster, press } = driven({}, ["n1", "n2", "n3"]);
  let term = 0;
  const entries = kinds.split(" ").map((kind, at) => {
    if (kind === "noop") term += 1;
    return { index: at + 1, term, kind, text: kind === "put" ? "put hello=world" : kind };
  });
  for (const id of cluster.ids) {
    const log = entries.slice(0, entries.length - (id === "n3" ? n3Lacks : 0));
    const logTail = Array.from(
      Map.groupBy(log, (entry) => entry.term),
      ([ofTerm, { length }]) => ({ term: ofTerm, count: length }),
    );
    const indexes = { lastLogIndex: log.length, commitIndex: log.length, lastApplied: log.length };
    cluster.report([id], { ...indexes, logTail, currentTerm: term, lastLogTerm: term });
  }
  cluster.input({ kind: "entries", entries });
  return frameLines(press(), size, { colours: "none", ascii: false }).flatMap(
    (line) => /[▸ ] n\d .*?(│.*┃)/u.exec(line)?.[1] ?? [],
  );
}

test("dashboard: the first page folds bookkeeping, and keeps the latest write and no-op in sight", () => {
  const [small, large] = [
    { columns: 80, rows: 24 },
    { columns: 120, rows: 40 },
  ];
  const failover = " noop beginEpoch maintain";
  const readme = `noop members upgrade openSession put closeSession${failover}`;
  assert.equal(boxesOf(readme, large)[0], "│1 no-op│×3│1 hello=world│1│2 no-op│2│2┃");
  assert.equal(boxesOf(readme, small)[0], "│×4│1 hello=wo…│1│2│2│2┃");
  const later = readme + failover.repeat(3) + " maintain".repeat(150);
  assert.equal(boxesOf(later, small)[0], "│×4│1 hel…│×10│5│×151│5┃");
  // A fold does not hide that a log is shorter.
  assert.deepEqual(boxesOf(readme, large, 1).slice(1), [
    "│1 no-op│×3│1 hello=world│1│2 no-op│2│2┃",
    "│1 no-op│×3│1 hello=world│1│2 no-op│2┃",
  ]);
});

test("dashboard: a box keeps the end of a long key, and the first operation of several", () => {
  const stored = { index: 1, term: 1, isCommitted: true, isApplied: true };
  for (const [text, label] of [
    ["put x=1", "x=1"],
    ["put temperature=", "temperature="],
    ["put greeting=hello, put down", "greeting=he…"],
    ["put quorate-demo-load/71…8812/07=123", "…/07=123"],
    ["put users/1/name=Alice", "…/1/name=Al…"],
    ["del order-00000123", "del …00000123"],
    ["txn: put x=1", "txn x=1"],
    ["3 operations: put x=1, del y, txn: put z=2", "x=1 +2"],
    ["2 operations: apply add 1, apply add 2", "apply add 1 +1"],
    ['40 operations: apply transfer {"from":"ann"}, apply tra…', "apply transfer… +39"],
    ["revoke lease 12", "revoke leas…"],
  ] as const) {
    const entry = { index: 1, term: 1, kind: "put", text };
    assert.equal(sceneEntry(stored, () => entry).commandText, label);
  }
});

test("dashboard: a box shows where a key differs from an earlier one with the same end", () => {
  const texts = [
    "put user/17/profile=x",
    "session opened",
    "put user/18/profile=x",
    "put user/18/avatar=x",
  ];
  const entryAt = (index: number) => ({ index, term: 1, kind: "put", text: texts[index] ?? "" });
  const labelAt = (index: number) =>
    sceneEntry({ index, term: 1, isCommitted: true, isApplied: true }, entryAt).commandText;
  assert.deepEqual([0, 2, 3].map(labelAt), ["…/profile=x", "…/18/profil…", "…/avatar=x"]);
});

test("dashboard: the mark of a time without a leader does not touch the next leader's name", () => {
  const { cluster, press } = afterFailover();
  for (let seconds = 0; seconds < 6; seconds += 1) {
    const strip = leaderTimeline(press().view, 74, createPaint("none"));
    assert.match(strip, /✗━/u);
    cluster.report(cluster.ids.filter((id) => id !== "n2"));
    cluster.pass(1000);
  }
  assert.match(leaderTimeline(press().view, 74, createPaint("none")), /✗━━ n4 term 8/u);
});

test("dashboard: a write that fails without a majority says so within 80 columns", () => {
  const { view, ui } = driven().press();
  const report = { ...view.report, upVoterCount: 1, voterCount: 3, quorum: 2 };
  const lineFor = (error: RequestError, health: typeof report.health): string => {
    const seen = { ...view, report: { ...report, health }, health };
    const message = writeFailureMessage("k".repeat(50), error, seen);
    return statusLine({ ...ui, message }, 80, createPaint("none"));
  };
  const details = { message: "the details" };
  for (const outcome of ["notApplied", "unknown"] as const) {
    const error = new RequestError("timeout", outcome, details);
    assert.match(lineFor(error, "noQuorum"), /written: no majority, 1\/3 up$/u);
    assert.match(lineFor(error, "noLeader"), /written: there is no leader$/u);
    assert.match(lineFor(error, "healthy"), /written: no reply in time$/u);
    for (const code of ["leadershipLost", "connectionLost", "noLeader", "unreachable"] as const) {
      const wordy = new RequestError(code, outcome, { message: "many details ".repeat(9) });
      assert.match(lineFor(wordy, "noQuorum"), /written: no majority, 1\/3 up$/u);
      assert.match(lineFor(wordy, "healthy"), /written: [a-z ]+$/u);
    }
  }
  const refusal = new RequestError("tooLarge", "notApplied", details);
  assert.match(lineFor(refusal, "noQuorum"), /written: the details/u);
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
  cluster.pass(2250);
  for (const size of SIZES) {
    const lines = frameLines(press(), size, { colours: "none", ascii: false });
    assert.match(lines.join("\n"), /n4 +won[^]*event 29/u);
  }
});

test("dashboard: a failed write's message goes when the outage ends, and a refusal's stays", async () => {
  for (const code of ["timeout", "tooLarge"] as const) {
    const error = new RequestError(code, "notApplied", { message: "the details" });
    const { cluster, dashboard, screen } = driven({
      write: (key) => Promise.resolve(writeFailureMessage(key, error, cluster.view())),
    });
    for (const id of ["n1", "n2", "n3"]) cluster.refuse(id);
    await dashboard.tasks.write("x=1");
    cluster.pass(5000);
    assert.match(screen(), /x was not written/u);
    cluster.report();
    assert.equal(screen().includes("x was not written"), code === "tooLarge");
  }
});

test("dashboard: the greeting stays until the offer to replay an election needs its line", () => {
  const options = { initialStatusText: "New here?" };
  const calm = driven(options);
  calm.cluster.pass(60_000);
  assert.match(calm.screen(), /New here\?/u);
  assert.match(afterFailover(options).screen(), /^ +n4 won term 8: e replays/mu);
});

test("dashboard: an idle cluster's diagram shows no rates, no lines between followers and no unused legend", () => {
  const { cluster, press, screen } = driven();
  const withRate = (receivedPerSecond: number): string => {
    for (const id of cluster.ids) {
      const peers = statusOf(id, cluster.ids).peers.map((peer) => ({
        ...peer,
        receivedPerSecond: [id, peer.id].includes("n2") ? receivedPerSecond : 0,
      }));
      cluster.report([id], { peers });
    }
    return screen();
  };
  assert.match(withRate(900), /900 msg\/s/u);
  assert.doesNotMatch(withRate(20), /msg\/s|T term|▅/u);
  assert.match(screen(), /─ ━ election timer ─/u);
  const scene = liveScene(press().view, null);
  const links = scene.links.filter(({ from, to }) => from !== "n2" && to !== "n2");
  const draw = (shown: typeof links) =>
    diagramLines({ ...scene, links: shown }, { columns: 56, rows: 18 }, createPaint("none"));
  assert.deepEqual(draw(links), draw([]));
  assert.match(String(draw(links.map((link) => ({ ...link, state: "down" })))), /no link/u);
});

test("dashboard: a diagram without room for boxes gives way to the logs, also in a partition", () => {
  const style = { colours: "none", ascii: false } as const;
  for (const { press } of [SITUATIONS.healthy(), SITUATIONS.partitioned()]) {
    const [small, large] = SIZES.map((size) => frameLines(press(), size, style).join("\n"));
    assert.doesNotMatch(small ?? "", /─ Cluster/u);
    assert.match(large ?? "", /─ Cluster/u);
  }
});
