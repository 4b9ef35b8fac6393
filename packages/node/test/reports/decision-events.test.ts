import assert from "node:assert/strict";
import { test } from "node:test";
import type { NodeId, RaftMessage } from "@quorate/wire";
import { SeededRandom } from "@quorate/wire/random";
import type { RaftCore, RaftView } from "../../src/raft/index.ts";
import { EventSource } from "../../src/reports/event-source.ts";
import type { EventDraft } from "../../src/reports/event-text.ts";
import {
  appendAfter,
  appendEntries,
  appendReply,
  entry,
  preVote,
  requestVote,
  ServerUnderTest,
  type InitialState,
  TICKS,
} from "../harness/hand-driven/server-under-test.ts";
import { SimClock } from "../server/sim-clock.ts";

/** The events of a real core, n1. All inputs until `events()` are one step of the driver. */
class DecisionFixture {
  readonly clock = new SimClock();
  readonly core: RaftCore;
  readonly source: EventSource;
  readonly #emitted: EventDraft[] = [];
  #before: RaftView;

  constructor({ core }: ServerUnderTest) {
    this.core = core;
    this.#before = core.view();
    this.source = new EventSource({
      nodeId: "n1",
      clock: this.clock,
      view: () => core.view(),
      emit: (draft) => this.#emitted.push(draft),
      slowPersistThresholdMs: 100,
    });
    core.observe(this.source.decisions);
  }

  receive(from: NodeId, message: RaftMessage): void {
    this.source.onMessageReceived(from, message);
    this.core.receive(from, message);
  }

  timeOut(): void {
    for (let ticks = 0; ticks < TICKS.electionTicks; ticks++) this.core.tick();
  }

  persist(): void {
    const { persist } = this.core.takeOutput();
    if (persist !== null) this.core.persisted(persist.sequence);
  }

  events(): EventDraft[] {
    this.source.onStep(this.#before, this.core.view());
    this.#before = this.core.view();
    return this.#emitted.splice(0);
  }

  texts(): string[] {
    return this.events().map(({ kind, text }) => `${kind}: ${text}`);
  }
}

const leader = (): DecisionFixture => new DecisionFixture(new ServerUnderTest().lead());
const vote = (term: number, voteGranted = true): RaftMessage => ({
  type: "RequestVoteReply",
  term,
  voteGranted,
});

/** It follows n2 in term 7. */
function follower(start: InitialState = {}): DecisionFixture {
  const scene = new DecisionFixture(new ServerUnderTest({ log: [7, 7, 7], ...start }));
  scene.receive("n2", appendEntries({ term: 7 }));
  scene.events();
  return scene;
}

test("an election event reports how long the old leader was silent, and which servers voted for the winner", () => {
  const scene = follower();
  scene.clock.pass(287);
  scene.receive("n3", appendEntries({ term: 6, leaderId: "n3" }));
  scene.timeOut();
  scene.receive("n3", { type: "PreVoteReply", term: 7, preVoteTerm: 8, voteGranted: true });
  scene.persist();
  scene.clock.pass(14);
  for (const from of ["n3", "n2"]) scene.receive(from, vote(8));
  scene.clock.pass(41_000);
  scene.receive("n2", vote(9, false));
  assert.deepEqual(scene.texts(), [
    "roleChanged: heard nothing from n2 for 287 ms; requested pre-votes for term 8",
    "electionStarted: became a candidate in term 8",
    "electionWon: leads term 8 with 2 of 3 votes (n1 n3), elected in 14 ms",
    "steppedDown: stepped down: saw term 9 (led term 8 for 41 s)",
    "termChanged: entered term 9",
  ]);
});

test("events: a follower reports whether the leader's exit or a timeout made it start an election", () => {
  const textsWith = (plainElections: boolean): string[] => {
    const scene = follower({ config: { plainElections } });
    for (const refused of [false, true]) scene.source.onPeerDown("n2", refused);
    scene.core.peerDown("n2");
    scene.clock.pass(300);
    scene.timeOut();
    return scene.texts();
  };
  assert.deepEqual(textsWith(false), [
    "peerDisconnected: lost the connection to n2",
    "peerRefused: detected that n2 is down (connection refused)",
    "roleChanged: detected that leader n2 is down; requested pre-votes for term 8",
  ]);
  assert.match(textsWith(true)[2] ?? "", /term 8: heard nothing from n2 for 300 ms/u);
});

test("events: in basic Raft election mode, each campaign reports why it started, and refusals end none", () => {
  const scene = follower({ config: { plainElections: true } });
  scene.core.expireTimer();
  scene.timeOut();
  for (const from of ["n2", "n3"]) scene.receive(from, vote(9, false));
  assert.deepEqual(scene.texts(), [
    "electionStarted: became a candidate in term 8: was told to time out",
    "electionStarted: became a candidate in term 9: had no majority in term 8",
  ]);
});

test("events: outside basic election mode, a candidate that cannot win reports that it gives up", () => {
  const scene = follower();
  scene.timeOut();
  scene.receive("n3", { type: "PreVoteReply", term: 7, preVoteTerm: 8, voteGranted: true });
  for (const from of ["n2", "n3"]) scene.receive(from, vote(8, false));
  assert.equal(
    scene.texts().at(-1),
    "roleChanged: ended its campaign and became a follower: too many refused their votes",
  );
});

test("events: a leader that ignores its successor's RequestVote does not report a refused vote", () => {
  const scene = leader();
  scene.receive("n2", preVote("n2", 2, [1, 1]));
  scene.receive("n2", requestVote("n2", 2, [1, 1]));
  scene.receive("n2", appendAfter(2, [1, 1], [entry(2, 2)]));
  assert.deepEqual(scene.texts(), [
    "voteRefused: refused n2 a pre-vote for term 2: n1 leads term 1",
    "steppedDown: stepped down: saw term 2 (led term 1 for 0 ms)",
    "leaderChanged: follows n2 in term 2",
  ]);
});

test("events: a denied vote reports the reason for the denial (§5.2, §5.4.1)", () => {
  const scene = follower({ voteFloor: { index: 5, term: 7 } });
  for (const last of [2, 4]) scene.receive("n3", requestVote("n3", 7, [last, 7]));
  scene.receive("n3", requestVote("n3", 6));
  scene.receive("n2", requestVote("n2", 8, [5, 7], true));
  scene.receive("n3", requestVote("n3", 8));
  assert.deepEqual(scene.texts(), [
    "voteRefused: refused n3 a vote for term 7: its log ends at 2@7, behind this node's 3@7",
    "voteRefused: refused n3 a vote for term 7: its log ends at 4@7, behind this node's before that was damaged",
    "voteRefused: refused n3 a vote for term 6: the current term is already 7",
    "voteGranted: voted for n2 in term 8",
    "leaderChanged: has no known leader in term 8",
    "voteRefused: refused n3 a vote for term 8: had voted for n2 already",
  ]);
});

test("events: a step-down event reports the original cause, not a higher term that arrived later", () => {
  const [silent, withdrawn] = [leader(), leader()];
  silent.timeOut();
  withdrawn.core.withdraw();
  for (const scene of [silent, withdrawn]) scene.receive("n2", appendEntries({ term: 2 }));
  assert.match(silent.texts()[0] ?? "", /stepped down: lost contact with the majority/u);
  assert.match(withdrawn.texts()[0] ?? "", /stepped down: its data is out of date/u);
});

test("when a follower truncates its log, the emitted event names the leader that caused the truncation (§5.3)", () => {
  const scene = follower();
  scene.receive("n3", appendAfter(8, [1, 7], [entry(2, 8)], { leaderId: "n3" }));
  scene.receive("n2", appendAfter(9, [2, 8], [entry(3, 9)]));
  assert.deepEqual(scene.texts(), [
    "leaderChanged: follows n3 in term 8",
    "entriesTruncated: truncated 2–3 (2 entries): conflict with term 8 in the log of leader n3",
    "leaderChanged: follows n2 in term 9",
  ]);
});

test("events: a leadership transfer is reported as successful if the target starts the next election, and as failed otherwise (Diss. §3.10)", () => {
  const endOf = (act: (scene: DecisionFixture) => void) => {
    const scene = leader();
    scene.core.transferLeadership("n2");
    assert.deepEqual(scene.texts(), ["transferStarted: started transferring leadership to n2"]);
    act(scene);
    const ended = scene.events().find(({ kind }) => kind === "transferEnded");
    return [ended?.severity, ended?.text, ended?.details["moved"]];
  };
  const askedBy = (id: NodeId) => endOf((one) => one.receive(id, requestVote(id, 2, [1, 1], true)));
  const failed = ["warning", "stepped down before the leadership transfer to n2 completed", false];
  assert.deepEqual(askedBy("n2"), ["good", "transferred leadership to n2", true]);
  assert.deepEqual(askedBy("n3"), failed);
  assert.deepEqual(
    endOf((scene) => scene.timeOut()),
    failed,
  );
  const aborted = endOf((scene) => {
    for (let ticks = 0; ticks < TICKS.electionTicks; ticks++) {
      scene.receive("n3", appendReply({ term: 1 }));
      scene.core.tick();
    }
  });
  assert.deepEqual(aborted, ["warning", "aborted the leadership transfer to n2", false]);
});

test("events: a Raft node reports the same events whether they are collected after each input or only at the end", () => {
  const eventsOf = (seed: number, isStepwise: boolean): EventDraft[] => {
    const random = new SeededRandom(`events ${seed}`);
    const scene = follower({ config: { plainElections: seed % 2 === 0 } });
    const events: EventDraft[] = [];
    for (let count = 0; count < 100; count++) {
      const { role, currentTerm } = scene.core;
      const from = random.pick(["n2", "n3"]);
      const term = currentTerm + random.pick([-1, 0, 0, 0, 1]);
      const last = [random.below(5), random.pick([6, term])] as const;
      const voteGranted = random.chance(0.7);
      random.pick([
        () => scene.timeOut(),
        () => scene.persist(),
        () => scene.core.peerDown(from),
        () => scene.receive(from, preVote(from, term, last)),
        () => scene.receive(from, requestVote(from, term, last)),
        () => scene.receive(from, vote(term, voteGranted)),
        () =>
          scene.receive(from, { type: "PreVoteReply", term, preVoteTerm: term + 1, voteGranted }),
        () => scene.receive(from, appendAfter(term, [0, 0], [entry(1, term)], { leaderId: from })),
      ])();
      if (!isStepwise) continue;
      const latest = scene.events();
      const isExplained = latest.some(({ kind }) => /role|election|stepped/u.test(kind));
      assert.ok(isExplained || scene.core.role === role, `seed ${seed}: no event for a new role`);
      events.push(...latest);
    }
    return [...events, ...scene.events()];
  };
  for (let seed = 0; seed < 60; seed++) {
    assert.deepEqual(eventsOf(seed, false), eventsOf(seed, true), `seed ${seed}`);
  }
});
