import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { ChangeMembersRequest, Configuration, MembersChange } from "@quorate/wire";
import type { ConfigurationTarget, PeerView, RaftView } from "../../src/raft/index.ts";
import type { ChangeOutcome } from "../../src/driver/driver-outcomes.ts";
import type { ProbeResult } from "../../src/membership/member-probe.ts";
import type { MembersOutcome } from "../../src/membership/membership.ts";
import { SimClock } from "../server/sim-clock.ts";
import { followEvents, script, testNode } from "../server/test-node.ts";
import { peerOf, viewOf } from "../model/checkers/view-of.ts";

const MEMBERS: Configuration = {
  voters: ["n1", "n2", "n3"],
  votersOutgoing: [],
  learners: [],
  staging: [],
  addresses: ["n1", "n2", "n3"].map((id) => ({ id, address: `${id}.example:7001` })),
  retired: [],
  origin: { id: "o", founders: [] },
};

function peer(id: string, matchIndex: number): PeerView {
  return peerOf({ id, matchIndex, nextIndex: matchIndex + 1, state: "replicate" });
}

/** What a leader of three at `commitIndex` looks like. */
function leading(configuration: Configuration, commitIndex: number, peers: PeerView[]): RaftView {
  return viewOf({
    role: "leader",
    currentTerm: 2,
    votedFor: "n1",
    leaderId: "n1",
    commitIndex,
    lastApplied: commitIndex,
    lastLogIndex: commitIndex,
    lastLogTerm: 2,
    durableIndex: commitIndex,
    configuration,
    configurationIndex: 1,
    electionTicksLeft: 10,
    peers,
  });
}

/** A leader's membership handler. The test controls its Raft view and runs its deferred callbacks. */
function setUp() {
  const turns: (() => void)[] = [];
  const asked: { target: ConfigurationTarget; done: (outcome: ChangeOutcome) => void }[] = [];
  const replaced: (string | null)[] = [];
  const outcomes: MembersOutcome[] = [];
  const lagging = new Set<string>();
  const state: { view: RaftView; answer: ProbeResult } = {
    view: leading(MEMBERS, 10, [peer("n2", 10), peer("n3", 10)]),
    answer: { kind: "noAnswer", code: "refused", reason: "is free" },
  };
  const clock = script(new SimClock(), { soon: (turn) => void turns.push(turn) });
  const node = testNode({ clock, view: () => state.view });
  const { membership } = node;
  node.driver.changeMembers = (target, _options, done) => void asked.push({ target, done });
  node.probe.probe = () => Promise.resolve(state.answer);
  node.lag.isLagging = (id) => lagging.has(id);
  followEvents(node, ({ text }) => replaced.push(/^gave up .*?: (.*)/u.exec(text)?.[1] ?? null));
  /** Resolves once the leader has probed the address. */
  const ask = async (
    change: MembersChange,
    options: { readonly force?: boolean; readonly dryRun?: boolean } = {},
  ): Promise<void> => {
    const request: ChangeMembersRequest = {
      type: "ChangeMembers",
      requestId: 1,
      change,
      expectedConfigurationIndex: null,
      force: options.force ?? false,
      dryRun: options.dryRun ?? false,
    };
    membership.change(request, (outcome) => outcomes.push(outcome));
    await nextTurn();
  };
  const see = (view: RaftView): void => {
    state.view = view;
    membership.continueReplacement(view);
  };
  return { state, lagging, membership, turns, asked, outcomes, replaced, ask, see };
}

const REPLACE: MembersChange = {
  kind: "replace",
  id: "n3",
  withId: "n4",
  address: "n4.example:7001",
};
const WITH_LEARNER: Configuration = {
  ...MEMBERS,
  learners: ["n4"],
  addresses: [...MEMBERS.addresses, { id: "n4", address: "n4.example:7001" }],
};
const APPLIED: ChangeOutcome = { kind: "applied", index: 11, term: 2, result: null };

test("member replace: a new member that has caught up is promoted, even if it then falls one entry behind (Diss. §4.2.1)", async () => {
  const { state, turns, asked, replaced, ask, see } = setUp();
  await ask(REPLACE);
  assert.deepEqual(asked[0]?.target.learners, ["n4"]);
  asked[0]?.done(APPLIED);
  see(leading(WITH_LEARNER, 11, [peer("n2", 11), peer("n3", 5), peer("n4", 11)]));
  assert.equal(turns.length, 1, "it has caught up");
  // A write commits before the next iteration of the event loop.
  state.view = leading(WITH_LEARNER, 12, [peer("n2", 12), peer("n3", 5), peer("n4", 11)]);
  turns[0]?.();
  assert.deepEqual(asked[1]?.target.voters, ["n1", "n2", "n4"]);
  assert.deepEqual(replaced, []);
  asked[1]?.done(APPLIED);
  assert.deepEqual(replaced, [null]);
});

test("replacing a member is aborted, with a reason, if the new member is removed just before its promotion", async () => {
  const { state, turns, asked, replaced, ask, see } = setUp();
  await ask(REPLACE);
  asked[0]?.done(APPLIED);
  see(leading(WITH_LEARNER, 11, [peer("n2", 11), peer("n3", 5), peer("n4", 11)]));
  state.view = leading(MEMBERS, 12, [peer("n2", 12), peer("n3", 5)]);
  turns[0]?.();
  assert.equal(asked.length, 1);
  assert.deepEqual(replaced, ["n4 is no longer a member"]);
});

test("replacing a member is aborted if the new member is removed before it has caught up", async () => {
  const { turns, asked, replaced, ask, see } = setUp();
  await ask(REPLACE);
  asked[0]?.done(APPLIED);
  see(leading({ ...MEMBERS, retired: ["n4"] }, 12, [peer("n2", 12), peer("n3", 5)]));
  turns[0]?.();
  assert.deepEqual(replaced, ["n4 was a member before, and names cannot be reused"]);
});

// Rules: S22
test("member replace: completion is reported only once the final configuration is committed", async () => {
  const { turns, asked, replaced, ask, see } = setUp();
  await ask(REPLACE);
  asked[0]?.done(APPLIED);
  const peers = [peer("n2", 11), peer("n4", 11)];
  const joined = { ...WITH_LEARNER, voters: ["n1", "n2", "n4"], learners: [] };
  see({ ...leading(joined, 11, peers), configurationIndex: 12 });
  assert.deepEqual([turns.length, replaced], [0, []]);
  see({ ...leading(joined, 12, peers), configurationIndex: 12 });
  assert.deepEqual([turns.length, replaced], [0, [null]]);
});

test("member replace: a pending replacement is cancelled by a different replace request, but not by an identical one", async () => {
  const { asked, replaced, ask } = setUp();
  for (const withId of ["n4", "n4", "n5"]) {
    await ask({ ...REPLACE, withId });
    asked.at(-1)?.done(APPLIED);
  }
  assert.deepEqual(replaced, ["n3 is being replaced with n5 instead"]);
});

test("replacing a member is aborted if the leader changes just before the new member's promotion", async () => {
  const { state, turns, asked, replaced, ask, see } = setUp();
  await ask(REPLACE);
  asked[0]?.done(APPLIED);
  const view = leading(WITH_LEARNER, 11, [peer("n2", 11), peer("n3", 5), peer("n4", 11)]);
  see(view);
  state.view = { ...view, role: "follower", leaderId: "n2", peers: [] };
  turns[0]?.();
  assert.equal(asked.length, 1);
  assert.deepEqual(replaced, ["leadership moved to n2"]);
});

test("replacing a member is aborted, with a reason, if leadership is lost while the new member catches up", async () => {
  const { asked, turns, replaced, ask, see } = setUp();
  await ask(REPLACE);
  asked[0]?.done(APPLIED);
  const view = leading(WITH_LEARNER, 11, [peer("n2", 11), peer("n3", 5), peer("n4", 3)]);
  see(view);
  see({ ...view, role: "follower", leaderId: null, peers: [] });
  assert.deepEqual([turns.length, replaced], [0, ["this node lost leadership"]]);
});

const SILENT = { silentTicks: 99, recentlyActive: false } as const;

// Rules: 63
test("a membership change that would lose the quorum is refused, in a dry run too", async () => {
  const { state, asked, outcomes, ask } = setUp();
  const n3 = { ...peer("n3", 4), ...SILENT };
  const n4 = { ...peer("n4", 4), ...SILENT };
  state.view = leading(WITH_LEARNER, 10, [peer("n2", 10), n3, n4]);
  const changes: MembersChange[] = [
    { kind: "remove", id: "n2" },
    { kind: "remove", id: "n1" },
    { kind: "promote", id: "n4" },
    { kind: "replace", id: "n2", withId: "n4", address: "n4.example:7001" },
  ];
  for (const change of changes) {
    await ask(change, { dryRun: true });
    await ask(change);
  }
  assert.equal(asked.length, 0);
  const told = outcomes.map((outcome) => (outcome.kind === "refused" ? outcome.code : "done"));
  assert.deepEqual(told, Array<string>(8).fill("quorumAtRisk"));
  assert.deepEqual(outcomes[0], outcomes[1]);
  await ask(changes[0] ?? REPLACE, { force: true });
  assert.equal(asked.length, 1);
});

test("adding a member does not risk the quorum, because it votes only after catching up (Diss. §4.2.1)", async () => {
  const { state, asked, outcomes, ask } = setUp();
  state.view = leading(MEMBERS, 10, [peer("n2", 10), { ...peer("n3", 4), ...SILENT }]);
  const add = { kind: "add", id: "n4", address: "n4.example:7001", asLearner: false } as const;
  await ask(add, { dryRun: true });
  const [outcome] = outcomes;
  assert.ok(outcome?.kind === "done");
  assert.deepEqual(outcome.steps.slice(2), [
    "wait for n4 to be started: n4.example:7001 is free",
    "votes before: 2 of 3 voters respond (not n3), the quorum is 2; no further failure is tolerated",
    "votes during: needs majorities of both the old and the new voters; no further failure is tolerated",
    "votes after: 2 of 4 voters respond (not n3), n4 counts once it has caught up, the quorum is 3; no further failure is tolerated",
  ]);
  await ask(add);
  assert.deepEqual(asked[0]?.target.staging, ["n4"]);
});

test("until the cluster has been assigned its unique id, an unreachable server can be added only with the force option", async () => {
  const { state, asked, outcomes, ask } = setUp();
  const { origin, ...nameless } = MEMBERS;
  assert.ok(origin !== undefined);
  state.view = leading(nameless, 10, [peer("n2", 10), peer("n3", 10)]);
  await ask(REPLACE);
  const [outcome] = outcomes;
  assert.ok(outcome?.kind === "refused" && outcome.code === "quorumAtRisk");
  assert.match(outcome.message ?? "", /start n4 there first, with --join, or force the change/u);
  assert.equal(asked.length, 0);
  await ask(REPLACE, { force: true });
  assert.equal(asked.length, 1);
});

test("giving a member a loopback address requires the force option if other members are on other machines", async () => {
  const { asked, outcomes, ask } = setUp();
  for (const address of ["127.0.0.1:7001", "localhost:7001", "[::1]:7001"]) {
    await ask({ kind: "updateAddress", id: "n1", address });
    const told = outcomes.at(-1);
    assert.ok(told?.kind === "refused" && told.code === "invalid");
    assert.match(told.message ?? "", /is a loopback address, but n2 is at n2\.example/u);
  }
  await ask({ kind: "updateAddress", id: "n1", address: "127.0.0.1:7001" }, { force: true });
  assert.equal(asked.length, 1);
});

test("changing a member's address fails with 'notLeader' if the leader steps down while it checks the new address", async () => {
  const { state, membership, asked, outcomes, ask } = setUp();
  const answered = ask({ kind: "updateAddress", id: "n2", address: "n2.other:7001" });
  state.view = { ...state.view, role: "follower", leaderId: "n3" };
  await answered;
  assert.deepEqual(asked, []);
  const [outcome] = outcomes;
  assert.ok(outcome?.kind === "refused" && membership !== null);
  assert.deepEqual([outcome.code, outcome.leaderId], ["notLeader", "n3"]);
});

test("removing a member is refused if the remaining quorum would depend on a lagging voter", async () => {
  const { lagging, asked, outcomes, ask } = setUp();
  lagging.add("n3");
  await ask({ kind: "remove", id: "n2" });
  const [outcome] = outcomes;
  assert.ok(outcome?.kind === "refused" && outcome.code === "quorumAtRisk");
  assert.match(outcome.message ?? "", /n3 cannot keep up/u);
  await ask({ kind: "remove", id: "n3" });
  assert.deepEqual(
    asked.map(({ target }) => target.voters),
    [["n1", "n2"]],
  );
});
