import assert from "node:assert/strict";
import { test } from "node:test";
import type { NodeEvent } from "@quorate/wire";
import { SeededRandom } from "@quorate/wire/random";
import { frameLines } from "../../src/dash/screens/frame.ts";
import { driven } from "./driven.ts";
import { SimulatedElections } from "./simulated-elections.ts";
import { addressOf, eventOf, NOON, statusOf, SyntheticCluster } from "./synthetic.ts";

/** Five nodes that follow n2 in term 7, and the steps of which a failover consists. */
function watched() {
  const { cluster, press } = driven();
  let sequence = 0;
  let term = 7;
  const report = (id: string, kind: NodeEvent["kind"], details: NodeEvent["details"] = {}) => {
    sequence += 1;
    const event = { kind, term, details, monotonicMs: cluster.atMs - NOON };
    cluster.events(id, [eventOf(sequence, `${kind} ${sequence}`, event)]);
  };
  const othersThan = (...ids: string[]) => cluster.ids.filter((id) => !ids.includes(id));
  const preVote = (id: string, leaderId: string, reason: string, silenceMs: number) =>
    report(id, "roleChanged", { to: "preCandidate", term: term + 1, leaderId, reason, silenceMs });
  const elect = (winner: string, old: string, reason = "preVotesWon") => {
    term += 1;
    report(winner, "electionStarted", { term, reason });
    for (const id of othersThan(winner, old)) {
      report(id, "voteGranted", { term, candidateId: winner });
    }
    cluster.pass(65);
    const alive = cluster.ids.filter(
      (id) => cluster.state.links.get(addressOf(id))?.linkState === "live",
    );
    cluster.report(alive, { currentTerm: term, leaderId: winner, role: "follower" });
    cluster.report([winner], { currentTerm: term, leaderId: winner, role: "leader" });
    report(winner, "electionWon", { term });
    for (const id of othersThan(winner, old)) {
      report(id, "leaderChanged", { term, leaderId: winner });
    }
  };
  const crash = (old: string, winner: string) => {
    cluster.refuse(old);
    for (const id of othersThan(old)) report(id, "peerDisconnected", { peer: old });
    for (const id of othersThan(old)) report(id, "peerRefused", { peer: old });
    preVote(winner, old, "firstInOrder", 40);
    elect(winner, old);
  };
  const screen = () =>
    frameLines(press(), { columns: 80, rows: 24 }, { colours: "none", ascii: false });
  /** The rows of the first page's events once they have settled, without their times and glyphs. */
  const events = (): string[] => {
    cluster.pass(2250);
    return screen().flatMap((line) => /^│ [\d:.]{12} . (.*?) *│$/u.exec(line)?.[1] ?? []);
  };
  for (const id of othersThan("n2")) report(id, "leaderChanged", { term, leaderId: "n2" });
  cluster.pass(5000);
  return { cluster, press, report, preVote, elect, crash, events, screen };
}

test("dashboard: one line tells a crash, and the page of events keeps its details", () => {
  const { press, crash, events } = watched();
  crash("n2", "n4");
  assert.deepEqual(events(), ["n2  crashed; n4 leads term 8 after 65 ms"]);
  press("3");
  assert.match(events().join("\n"), /peerRefused[^]*voteGranted[^]*electionWon/u);
});

test("dashboard: a crash is told before a restart that precedes the election", () => {
  for (const restarted of ["n2", "n5"]) {
    const { cluster, report, preVote, elect, events } = watched();
    cluster.refuse("n2");
    report("n4", "peerRefused", { peer: "n2" });
    preVote("n4", "n2", "firstInOrder", 0);
    cluster.pass(1435);
    report(restarted, "started");
    elect("n4", "n2");
    assert.deepEqual(
      events().map((line) => line.replace(/started \d+/u, "started")),
      ["n2  crashed", `${restarted}  started`, "n4  leads term 8 after 1.5 s without a leader"],
    );
  }
});

test("dashboard: each death from before it opened is told once", () => {
  const { cluster, events } = watched();
  const steps = [
    ["peerRefused", "n5"],
    ["peerConnected", "n5"],
    ["peerRefused", "n3"],
    ["peerRefused", "n5"],
  ] as const;
  for (const id of ["n1", "n4"]) {
    const past = steps.map(([kind, peer], at) =>
      eventOf(100 + at, `${kind} ${peer}`, { kind, details: { peer }, wallMs: NOON + 1000 * at }),
    );
    cluster.events(id, past, true);
  }
  assert.deepEqual(
    events().map((line) => line.replace(/ \(.*/u, "")),
    ["n5  is down", "n3  is down", "n5  is down"],
  );
});

test("dashboard: the demo load's report continues its failover's line, or else names the term", () => {
  const { cluster, report, crash, events, screen } = watched();
  const tell = (failoverTerm: number) =>
    cluster.input({
      kind: "note",
      note: { subject: "load", severity: "info", text: "none lost", failoverTerm },
    });
  crash("n2", "n4");
  report("n1", "retired");
  tell(8);
  events();
  crash("n4", "n1");
  events();
  tell(9);
  events();
  assert.match(
    screen().join("\n"),
    /load term 8: none lost.*\n.*n1 leads term 9 .*\n│ +└ none lost/u,
  );
});

test("dashboard: a node that died before it opened is down since its crash, or for an unknown time", () => {
  const cluster = new SyntheticCluster(["n1", "n2", "n3"]);
  const downForMs = () => cluster.view().rows[0]?.unavailableForMs;
  cluster.end("n1", "refused", "connection refused");
  assert.equal(downForMs(), null);
  const { peers } = statusOf("n2", cluster.ids);
  cluster.report(["n2"], { peers: peers.map((peer) => ({ ...peer, lastContactMs: 90_000 })) });
  assert.equal(downForMs(), 90_000);
  const closed = { kind: "peerDisconnected", details: { peer: "n1" } } as const;
  cluster.events("n2", [eventOf(1, "lost n1", { ...closed, wallMs: NOON - 60_000 })], true);
  assert.equal(downForMs(), 60_000);
  const killed = { id: "n1", address: addressOf("n1"), state: "stopped", pid: null } as const;
  cluster.input({ kind: "local", nodes: [{ ...killed, killedAtMs: NOON - 61_000 }] });
  assert.equal(downForMs(), 61_000);
});

test("dashboard: a leader that was stopped is not said to have crashed", () => {
  const { report, crash, events } = watched();
  report("n2", "stopping");
  crash("n2", "n4");
  assert.deepEqual(events(), ["n2  shut down; n4 leads term 8 after 65 ms"]);
});

test("dashboard: a freeze counts from the last heartbeat, and the old leader's return leaves its line alone", () => {
  const { cluster, report, preVote, elect, events } = watched();
  preVote("n4", "n2", "timerExpired", 350);
  elect("n4", "n2");
  const line = "n2  went silent; n4 leads term 8 after 415 ms";
  assert.deepEqual(events(), [line]);
  cluster.pass(3000);
  report("n2", "steppedDown", { term: 8, ledTerm: 7, reason: "laterTerm" });
  report("n2", "leaderChanged", { term: 8, leaderId: "n4" });
  assert.match(events().join("\n"), new RegExp(`^${line}\nn2 +steppedDown \\d+$`, "u"));
});

test("dashboard: a leader that lost its quorum is not said to be cut off, however soon it was replaced", () => {
  // A follower that was frozen may or may not count that time as silence.
  for (const [awayMs, silenceMs, line] of [
    [0, 350, "n2  lost quorum; n4 leads term 8 after 415 ms"],
    [935, 350, "n2  lost quorum; n4 leads term 8 after 1 s"],
    [9935, 350, "n4  leads term 8 after 10 s without a leader"],
    [9935, 10_235, "n4  leads term 8 after 10.3 s without a leader"],
  ] as const) {
    const { cluster, report, preVote, elect, events } = watched();
    report("n2", "steppedDown", { term: 7, ledTerm: 7, reason: "quorumSilent" });
    cluster.report(["n2"], { role: "follower", leaderId: null });
    cluster.pass(awayMs);
    preVote("n4", "n2", "timerExpired", silenceMs);
    elect("n4", "n2");
    // After a long time, the cause has been told already.
    assert.deepEqual(events(), awayMs < 2000 ? [line] : ["n2  steppedDown 5", line]);
  }
});

test("dashboard: a leader that is cut off may step down after its successor has won", () => {
  const { cluster, report, preVote, elect, events } = watched();
  preVote("n4", "n2", "timerExpired", 350);
  elect("n4", "n2");
  cluster.pass(100);
  report("n2", "steppedDown", { term: 7, ledTerm: 7, reason: "quorumSilent" });
  assert.deepEqual(events(), ["n2  lost quorum; n4 leads term 8 after 415 ms"]);
});

test("dashboard: a leader that steps down for another reason keeps the line that gives it", () => {
  const { cluster, report, preVote, elect, events } = watched();
  report("n2", "steppedDown", { term: 7, ledTerm: 7, reason: "diskStalled" });
  cluster.pass(935);
  preVote("n4", "n2", "timerExpired", 350);
  elect("n4", "n2");
  assert.match(
    events().join("\n"),
    /^n2 +steppedDown \d+\nn2 +stepped down; n4 leads term 8 after 1 s$/u,
  );
});

test("dashboard: a winner that has just restarted names no cause, although a survivor saw the crash", () => {
  const { report, elect, events } = watched();
  report("n1", "peerRefused", { peer: "n2" });
  report("n4", "started");
  elect("n4", "n2");
  assert.match(events().at(-1) ?? "", /^n4 +electionWon/u);
});

test("dashboard: with names of 11 characters and a term of three digits, the time fits in 80 columns", () => {
  const [old, winner] = ["postgres-02", "postgres-03"];
  const won = "leads term 123 with 2 of 3 votes (postgres-01 postgres-03), elected in 650 ms";
  for (const [reason, line] of [
    ["leaderFutile", /postgres-02 stopped committing; postgres-03, term 123, 650 ms/u],
    ["timeoutNow", /postgres-02 handed over; postgres-03, term 123, 650 ms/u],
    ["preVotesWon", /postgres-03 leads term 123, elected in 650 ms/u],
  ] as const) {
    const { cluster, press } = driven({}, ["postgres-01", old, winner]);
    cluster.events(winner, [
      eventOf(1, "follows", { kind: "leaderChanged", term: 122, details: { leaderId: old } }),
      eventOf(2, "campaigns", { kind: "electionStarted", details: { reason }, monotonicMs: 0 }),
      eventOf(3, won, { kind: "electionWon", term: 123, monotonicMs: 650 }),
    ]);
    cluster.pass(2250);
    const size = { columns: 80, rows: 24 };
    const lines = frameLines(press(), size, { colours: "none", ascii: false });
    assert.match(lines.join("\n"), line);
  }
});

test("dashboard: a transfer is one line, and an aborted one does not explain a later crash", () => {
  const { report, elect, crash, events } = watched();
  report("n2", "transferStarted", { target: "n4" });
  elect("n4", "n2", "timeoutNow");
  report("n2", "steppedDown", { term: 8, ledTerm: 7, reason: "laterTerm" });
  report("n2", "transferEnded", { target: "n4", moved: true });
  assert.deepEqual(events(), ["n2  handed over; n4 leads term 8 after 65 ms"]);
  report("n4", "transferStarted", { target: "n1" });
  report("n4", "transferEnded", { target: "n1", moved: false });
  crash("n4", "n1");
  assert.equal(events().at(-1), "n4  crashed; n1 leads term 9 after 65 ms");
});

test("dashboard: the last failover stays in the caption once its line has scrolled away", () => {
  const { report, crash, events, screen } = watched();
  crash("n2", "n4");
  events();
  assert.doesNotMatch(screen().join("\n"), /─ Events .*crashed/u);
  for (let count = 0; count < 20; count += 1) report("n1", "retired");
  assert.ok(events().every((line) => line.includes("retired")));
  assert.match(screen().join("\n"), /─ Events .* n2 crashed; n4 leads term 8 after 65 ms ─/u);
});

test("dashboard: each follower's death and return is one line", () => {
  const { cluster, report, events } = watched();
  for (const id of ["n4", "n5"]) cluster.refuse(id);
  for (const id of ["n1", "n2", "n3"]) {
    for (const peer of ["n4", "n5"]) report(id, "peerDisconnected", { peer });
    for (const peer of ["n4", "n5"]) report(id, "peerRefused", { peer });
  }
  const deaths = ["n4  is down (connection refused)", "n5  is down (connection refused)"];
  assert.deepEqual(events(), deaths);
  cluster.report(["n4"], { bootId: "new", uptimeMs: 100 });
  report("n4", "started", { lastLogIndex: 1047 });
  for (const id of ["n1", "n2", "n3"]) report(id, "peerConnected", { peer: "n4" });
  report("n4", "leaderChanged", { term: 7, leaderId: "n2" });
  assert.deepEqual(events(), [...deaths, "n4  is back after 2 s (restarted)"]);
});

test("dashboard: a crash that was told before the election is not told again", () => {
  const { cluster, report, preVote, elect, events } = watched();
  cluster.refuse("n2");
  report("n4", "peerRefused", { peer: "n2" });
  preVote("n4", "n2", "firstInOrder", 0);
  const told = events();
  assert.deepEqual(told, ["n2  is down (connection refused)"]);
  elect("n4", "n2");
  assert.deepEqual(events(), [...told, "n4  leads term 8 after 2.3 s without a leader"]);
});

test("dashboard: a frozen leader is told once, although the dashboard notices it later", () => {
  const { cluster, preVote, elect } = watched();
  preVote("n4", "n2", "timerExpired", 350);
  elect("n4", "n2");
  cluster.pass(4000, ["n2"]);
  assert.match(cluster.feed().at(-1) ?? "", /n2 is connected but silent/u);
  assert.deepEqual(
    cluster.state.happenings.lines.map(({ text }) => text),
    ["went silent; n4 leads term 8 after 415 ms"],
  );
});

test("dashboard: however late the nodes report, the first page's events only grow, and tell each win once", () => {
  const ids = ["n1", "n2", "n3", "n4", "n5"];
  for (let seed = 0; seed < 5; seed += 1) {
    const random = new SeededRandom(String(seed));
    const simulation = new SimulatedElections(ids, random);
    simulation.run(1500);
    const cluster = SyntheticCluster.healthy(ids);
    const queues = ids.map((id) => simulation.events.filter(({ node }) => node === id));
    while (queues.some(({ length }) => length > 0)) {
      const before = cluster.state.happenings.lines;
      for (const { node, event } of random.pick(queues).splice(0, 3)) cluster.events(node, [event]);
      cluster.pass(random.below(300));
      assert.deepEqual(cluster.state.happenings.lines.slice(0, before.length), before);
    }
    cluster.pass(2250);
    const termsWon = (events: readonly (NodeEvent | undefined)[]) =>
      events
        .flatMap((event) => (event?.kind === "electionWon" ? event.term : []))
        .toSorted((a, b) => a - b);
    assert.deepEqual(
      termsWon(cluster.state.happenings.lines.map(({ event }) => event)),
      termsWon(simulation.events.map(({ event }) => event)),
    );
  }
});

test("dashboard: an election without an old leader names no cause, and fits with five nodes", () => {
  const cluster = SyntheticCluster.healthy(["n1", "n2", "n3", "n4", "n5"]);
  const text = "leads term 1 with 3 of 5 votes (n1 n2 n4), elected in 65 ms";
  cluster.events("n2", [eventOf(1, text, { kind: "electionWon", term: 1 })]);
  assert.deepEqual(
    cluster
      .view()
      .happenings(true)
      .map((line) => line.text),
    ["leads term 1 with 3 of 5 votes, elected in 65 ms"],
  );
});

test("dashboard: in simulated elections that it learns of afterwards, every summary names a former leader", () => {
  const ids = ["n1", "n2", "n3", "n4", "n5"];
  const causes = new Set<string>();
  for (let seed = 0; seed < 20; seed += 1) {
    const simulation = new SimulatedElections(ids, new SeededRandom(String(seed)));
    simulation.run(1500);
    const cluster = new SyntheticCluster(ids, 2000);
    cluster.report();
    for (const id of ids) {
      const own = simulation.events.filter(({ node }) => node === id);
      cluster.events(
        id,
        own.map(({ event }) => event),
        true,
      );
    }
    const wins = simulation.events.filter(({ event }) => event.kind === "electionWon");
    for (const { subject, text } of cluster.view().happenings(true)) {
      const [, cause, winner, term] = /^(.*); (n\d) leads term (\d+) after \d/u.exec(text) ?? [];
      if (cause === undefined) continue;
      causes.add(cause);
      const at = wins.findIndex(({ event }) => event.term === Number(term));
      assert.equal(wins[at]?.node, winner);
      assert.ok(
        wins.slice(0, at).some(({ node }) => node === subject),
        `seed ${seed}: ${text}`,
      );
    }
  }
  assert.ok(causes.has("handed over") && causes.has("lost quorum"), [...causes].join());
  assert.ok(!causes.has("crashed"));
});

test("dashboard: a node that was frozen before it opened gets no length of silence", () => {
  const cluster = new SyntheticCluster(["n1"]);
  cluster.end("n1", "silent", "no answer");
  assert.deepEqual(cluster.feed(), ["n1 is connected but silent: paused or stuck"]);
});
