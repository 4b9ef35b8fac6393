import assert from "node:assert/strict";
import { test } from "node:test";
import { type NodeStatus, quotaOfKeys } from "@quorate/wire";

import { defaultQuotaFor } from "../../../node/src/config/memory-quota.ts";
import { reportCluster } from "../../src/cluster/health/cluster-report.ts";
import { reportFields } from "../../src/cluster/reports/status-table.ts";
import {
  diagnose,
  whyNoLeader,
  whyNotCommitted,
  whyReadOnly,
  whySlow,
} from "../../src/why/answers.ts";
import { checkTiming, type NodeTiming } from "../../src/why/timing.ts";
import { eventOf, NOON, statusOf, SyntheticCluster } from "../dash/synthetic.ts";
import { storeLines } from "../../src/cluster/reports/store-line.ts";

const IDS = ["n1", "n2", "n3"];

function evidenceOf(changes: Record<string, Partial<NodeStatus>> = {}) {
  const cluster = new SyntheticCluster(IDS);
  for (const id of IDS) cluster.report([id], changes[id]);
  return { report: cluster.state.report, events: new Map() };
}

test("'quorate why': finds no problem in a healthy cluster", () => {
  const well = evidenceOf();
  for (const { problemExists, causes } of [
    whyNoLeader(well),
    whyReadOnly(well),
    whySlow(well, NOON),
    whyNotCommitted(well, 1045),
  ]) {
    assert.deepEqual([problemExists, causes], [false, []]);
  }
});

test("'quorate why not-committed' explains an entry that has too few replicas, does not exist, or is from an earlier term", () => {
  assert.match(whyNotCommitted(evidenceOf(), 1046).verdict, /stored by n2: 1 of the 2 voters/u);
  assert.match(whyNotCommitted(evidenceOf(), 1048).verdict, /has no entry 1048/u);
  const replaced = { commitIndex: 1047, logTail: [{ term: 8, count: 2 }] };
  assert.match(
    whyNotCommitted(evidenceOf({ n1: replaced, n3: replaced }), 1046).verdict,
    /on n2 will never be committed/u,
  );
  const early = { commitIndex: 1000 };
  assert.match(
    whyNotCommitted(evidenceOf({ n1: early, n2: early, n3: early }), 1031).verdict,
    /earlier term/u,
  );
});

test("'quorate why no-leader': names missing peer connections as the cause", () => {
  const peers = statusOf("n1", IDS).peers.map((peer) => ({ ...peer, connected: false }));
  const evidence = evidenceOf({ n1: { peers }, n2: { role: "follower" } });
  evidence.events.set("n3", [
    eventOf(1, "old"),
    eventOf(2, "", { kind: "electionWon" }),
    eventOf(3, "refused n1", { kind: "voteRefused" }),
  ]);
  const { causes, facts } = whyNoLeader(evidence);
  assert.match(causes[0]?.text ?? "", /^n1 has no connection to n2, n3/u);
  assert.deepEqual(facts, ["n3 refused n1"]);
});

test("'quorate why': reports no leader if the leader stepped down after sending its status", () => {
  const evidence = evidenceOf();
  evidence.events.set("n2", [eventOf(1, "stepped down", { kind: "steppedDown" })]);
  assert.equal(whyNoLeader(evidence).verdict, "There is no leader.");
  assert.match(whyReadOnly(evidence).verdict, /there is no leader/u);
  evidence.events.get("n2").push(eventOf(2, "", { kind: "electionWon" }));
  assert.match(whyNoLeader(evidence).verdict, /^There is a leader: n2/u);
});

test("when a leader cannot reach a majority, 'quorate why' and 'quorate status' report that the leader cannot commit", () => {
  const evidence = evidenceOf({ n2: { leaderId: null } });
  const { health, note } = evidence.report.leader ?? {};
  assert.deepEqual([health, note], ["minority", "cannot commit"]);
  assert.match(whyNoLeader(evidence).verdict, /cannot commit/u);
  assert.match(whyReadOnly(evidence).facts.join(), /cannot commit/u);
});

test("'quorate why read-only' reports a full store, and 'quorate why slow' lists the slowest disk first", () => {
  assert.equal(
    whyReadOnly(evidenceOf({ n2: { storeBytes: 9, storeMaxBytes: 9 } })).causes[0]?.code,
    "storeFull",
  );
  const { causes } = whySlow(
    evidenceOf({ n1: { persistP50Ms: 20 }, n3: { persistP50Ms: 40 } }),
    NOON,
  );
  assert.deepEqual(
    causes.map(({ text }) => text.slice(0, 14)),
    ["the disk of n3", "the disk of n1"],
  );
});

test("'quorate why slow': counts each recent election once, even if its winner has crashed", () => {
  const follows = (term: number, wallMs = NOON) =>
    eventOf(term, "", { kind: "leaderChanged", wallMs, details: { leaderId: "n2", term } });
  const evidence = evidenceOf();
  evidence.events.set("n1", [follows(4, NOON - 90_000), follows(5), follows(6), follows(7)]);
  evidence.events.set("n3", [follows(4), follows(7)]);
  assert.match(whySlow(evidence, NOON).causes[0]?.text ?? "", /there were 3 elections/u);
});

test("'quorate why no-leader' suggests resuming a paused node before replacing a node that lost its data", () => {
  const gone = { answer: { kind: "refused" }, localState: "down", dataLost: true } as const;
  const changes = [{}, gone, { answer: { kind: "silent" }, localState: "paused" } as const];
  const { nodes } = evidenceOf().report;
  const report = reportCluster(nodes.map((node, at) => ({ ...node, ...changes[at] })));
  assert.equal(
    whyNoLeader({ report, events: new Map() }).causes[0]?.remedy,
    "quorate resume n3 && quorate member replace n2",
  );
});

test("'quorate doctor': gives advice for each failed timing check, such as slow links or clock skew, and none for checks that pass", () => {
  const well: NodeTiming = {
    status: statusOf("n1", IDS),
    syncP50Ms: 1,
    syncMaxMs: 5,
    roundTripMs: 1,
    loopDelayMaxMs: 3,
    clock: { aheadMs: 0, errorMs: 1 },
    elections: [{ term: 7, agoMs: 9000 }],
    eventSpanMs: 240_000,
  };
  const advised = (changes: Partial<NodeTiming>): string =>
    checkTiming([well, { ...well, ...changes }])
      .flatMap(({ name, advice }) => (advice === null ? [] : `${name}: ${advice}`))
      .join("\n");
  assert.equal(advised({}), "");
  const clocks = (...offsetsMs: number[]): string | undefined =>
    checkTiming(offsetsMs.map((aheadMs) => ({ ...well, clock: { aheadMs, errorMs: 9 } }))).at(-1)
      ?.text;
  assert.match(clocks(-8, 0, 2) ?? "", /read 10 ms apart, which is within the measurement error/u);
  assert.match(clocks(-80, 20) ?? "", /are 100 ms apart \(±9.0 ms/u);
  assert.doesNotMatch(clocks(8) ?? "", /apart/u);
  assert.equal(advised({ clock: { aheadMs: 3000, errorMs: 2500 } }), "");
  assert.match(
    advised({ roundTripMs: 80 }),
    /^broadcastTime: .*links.*--election-timeout-ms 900$/u,
  );
  const delay = {
    kind: "link",
    peer: "n2",
    direction: "to",
    dropRate: 0,
    delayMs: 80,
    jitterMs: 0,
  } as const;
  assert.match(
    advised({ roundTripMs: 80, status: { ...well.status, aimedFaults: [delay] } }),
    /quorate heal$/u,
  );
  assert.equal(checkTiming([well]).at(-1)?.isSkipped, true);
  assert.match(advised({ loopDelayMaxMs: 200 }), /^pauses: .*--election-timeout-ms 600$/u);
  assert.equal(advised({ syncMaxMs: 600 }), "");
  assert.match(advised({ syncMaxMs: 800 }), /^pauses: .*--election-timeout-ms 600$/u);
  const twelve = (term: (at: number) => number) => ({
    elections: Array.from({ length: 12 }, (_, at) => ({ term: term(at), agoMs: 5000 })),
  });
  assert.match(advised(twelve((at) => at)), /^mtbf: .*$/u);
  assert.equal(advised(twelve(() => 7)), "");
  assert.match(advised({ clock: { aheadMs: -3000, errorMs: 1 } }), /^clocks: .*$/u);
  assert.match(advised({ status: { ...well.status, electionTimeoutMs: 600 } }), /^settings: .*$/u);
});

test("'quorate why slow': reports high p99 disk sync latency as a cause only if commit latency is also high", () => {
  const disk = { persistP50Ms: 9.8, persistP99Ms: 70 };
  const causesWith = (leader: Partial<NodeStatus>): string[] =>
    whySlow(evidenceOf({ n1: disk, n2: { ...disk, ...leader }, n3: disk }), NOON).causes.map(
      ({ text }) => text,
    );
  assert.deepEqual(causesWith({}), []);
  assert.deepEqual(causesWith({ commitP99Ms: 80, writesApplied: 3 }), []);
  assert.match(causesWith({ commitP99Ms: 80 })[0] ?? "", /took 70 ms or more for the slowest 1 %/u);
});

test("'quorate why slow': names a slow handler, and a disk only if it explains the delay", () => {
  const slowCalls = [{ kind: "command", name: "recount", longestMs: 300 }] as const;
  const stateMachineActivity = {
    handlerFailures: 0,
    timerFailures: 0,
    timers: 0,
    postponedTimers: 0,
    overdueMs: 0,
    slowCalls,
  };
  const causesWith = (persistP50Ms: number): string[] => {
    const n2 = {
      commitP50Ms: 30,
      commitP99Ms: 2500,
      persistP50Ms,
      persistP99Ms: 70,
      stateMachineActivity,
    };
    return whySlow(evidenceOf({ n1: { storeMaxBytes: 1 }, n2 }), NOON).causes.map(
      ({ text }) => text,
    );
  };
  assert.match(
    causesWith(20).join(),
    /^the handler of the command recount took up to 300 ms at n2 [^,]*, and each later command waits for it$/u,
  );
  assert.match(causesWith(900).join(), /^the disk of n2 .*recount/u);
});

test("'quorate why': the start of an election is listed before the votes, even if a voter's clock is behind", () => {
  const evidence = evidenceOf({ n2: { role: "follower" } });
  const details = { candidateId: "n3", term: 8 };
  evidence.events.set("n1", [
    eventOf(1, "voted", { kind: "voteGranted", details, wallMs: NOON - 9_000 }),
  ]);
  evidence.events.set("n3", [eventOf(1, "campaigned", { kind: "electionStarted", details })]);
  assert.deepEqual(whyNoLeader(evidence).facts, ["n3 campaigned", "n1 voted"]);
});

test("'quorate why' without arguments reports the most serious problem", () => {
  const answer = (changes: Record<string, Partial<NodeStatus>>): string => {
    const { problemExists, verdict, causes } = diagnose(evidenceOf(changes), NOON);
    return `${problemExists} ${verdict} ${causes.map(({ code }) => code).join()}`;
  };
  const slow = { persistP50Ms: 40 };
  assert.match(answer({}), /^false Nothing is wrong: n2 leads term 7, and 3 of 3 voters are up/u);
  assert.match(answer({ n1: slow }), /^true The cluster works, but slowly.* slowDisk$/u);
  assert.match(
    answer({ n1: { leaderId: null } }),
    /^true .* degraded: .*n1 has no leader.* degraded$/u,
  );
  assert.match(
    answer({ n1: slow, n2: { storeBytes: 9, storeMaxBytes: 9 } }),
    /^true Puts are rejected/u,
  );
  assert.match(answer({ n1: slow, n2: { role: "follower" } }), /^true There is no leader/u);
});

test("'quorate why': when run without arguments, does not treat past elections as a sign of a slow cluster", () => {
  const evidence = evidenceOf();
  const won = [4, 5, 6, 7].map((term) =>
    eventOf(term, "leads", { kind: "electionWon", term, details: { term } }),
  );
  evidence.events.set("n2", won);
  assert.match(diagnose(evidence, NOON).verdict, /^The cluster works now, after several recent/u);
});

test("'quorate why' without arguments reports a configured host that is not a member", () => {
  const { verdict, causes } = diagnose(
    { ...evidenceOf(), nonMemberHostNotes: ["n4 is absent"] },
    NOON,
  );
  assert.match(verdict, /^The cluster works, but not on all its hosts/u);
  assert.equal(causes[0]?.text, "n4 is absent");
});

test("'quorate why slow': does not blame a learner's disk", () => {
  const members = statusOf("n2", IDS).members.map((one) =>
    one.id === "n3" ? { ...one, voter: false, role: "learner" as const } : one,
  );
  assert.deepEqual(
    whySlow(evidenceOf({ n2: { members }, n3: { persistP50Ms: 40 } }), NOON).causes,
    [],
  );
});

test("'quorate why': reports a node that is replaying its log as replaying, not as disconnected", () => {
  const peers = statusOf("n1", IDS).peers.map((peer) => ({ ...peer, connected: false }));
  const evidence = evidenceOf({ n1: { peers, leaderId: null, lastApplied: 40, commitIndex: 900 } });
  const { causes } = diagnose(evidence, NOON);
  assert.deepEqual(
    causes.map(({ code }) => code),
    ["replaying"],
  );
  assert.equal(evidence.report.nodes[0]?.note, "replaying its log (entry 40 of 900)");
  assert.doesNotMatch(evidence.report.reasons.join(), /connect/u);

  const silent = evidence.report.nodes.map((node) =>
    node.id === "n1" ? { ...node, answer: { kind: "silent" } as const, localState: null } : node,
  );
  const [cause] = whyNoLeader({ ...evidence, report: reportCluster(silent) }).causes;
  assert.match(cause?.remedy ?? "", /^if a silent node's log says that it is replaying/u);
});

const STATE = { stateMachineLog: "effects", stateMachineBytes: 3072, stateMachineMaxBytes: 2048 };
const SHRINK = "shrink the state machine's state";
for (const [title, contents, remedy] of [
  ["keys", { keyCount: 1 }, "delete keys"],
  ["a state", { ...STATE, keyCount: 0 }, `${SHRINK} (3.0 KiB of at most 2.0 KiB)`],
  ["a state that is not measured yet", { stateMachineLog: "effects", keyCount: 0 }, SHRINK],
  ["keys beside a small state", { ...STATE, stateMachineBytes: 20, keyCount: 1 }, "delete keys"],
  [
    "both",
    { ...STATE, keyCount: 1 },
    `${SHRINK} (3.0 KiB of the 2.0 KiB that the keys leave it) or delete keys`,
  ],
] as const) {
  test(`'quorate why read-only' and 'quorate status' name what fills the store: ${title}`, () => {
    const evidence = evidenceOf({ n2: { storeBytes: 98_304, storeMaxBytes: 65_536, ...contents } });
    const { causes, facts } = whyReadOnly(evidence);
    const raise = "raise the memory limit of every node, and --store-max-bytes if it is set";
    assert.equal(causes[0]?.remedy, `${remedy}, or ${raise}`);
    assert.equal(facts.join().includes("allowWhenFull"), "stateMachineLog" in contents);
    assert.ok(
      JSON.stringify(reportFields(evidence.report)).includes(`rejected: ${remedy}, or raise`),
    );
  });
}

test("'quorate status' names a disk that is too small for the quota, once the store needs half of it", () => {
  const linesOf = (storeMib: number, diskMib: number): string => {
    const MIB = 2 ** 20;
    const n2 = { storeBytes: storeMib * MIB, storeMaxBytes: 402 * MIB, diskBytes: diskMib * MIB };
    return storeLines(evidenceOf({ n1: n2, n2, n3: n2 }).report).join();
  };
  assert.match(linesOf(200, 1192), /n2 has a disk of 1.2 GiB, but a full store needs 1.4 GiB/u);
  assert.doesNotMatch(linesOf(190, 1192), /disk/u);
  assert.doesNotMatch(linesOf(400, 1462), /disk/u);
});

test("the warning about a disk counts small keys as a snapshot does, and advises a setting that the memory holds", () => {
  const MIB = 2 ** 20;
  const linesOf = (keyCount: number, memoryMib: number, diskMib: number): string => {
    const { maxBytes, roomBytes = null } = defaultQuotaFor(memoryMib * MIB);
    const keys = { keyCount, payloadBytes: 56 * keyCount };
    const storeBytes = Math.floor(quotaOfKeys(keys, defaultQuotaFor(memoryMib * MIB)));
    const quota = { storeBytes, storeMaxBytes: maxBytes, storeRoomBytes: roomBytes };
    const n2 = { ...keys, ...quota, diskBytes: diskMib * MIB };
    return storeLines(evidenceOf({ n1: n2, n2, n3: n2 }).report).join();
  };
  assert.match(linesOf(13_000_000, 8192, 8448), /has a disk of 8.3 GiB, but .* needs 9.7 GiB/u);
  assert.doesNotMatch(linesOf(10_000_000, 8192, 8448), /disk/u);
  assert.doesNotMatch(linesOf(28_000_000, 8192, 10_240), /disk/u);
  assert.doesNotMatch(linesOf(2_500_000, 1024, 1462), /disk/u);
  assert.ok(linesOf(2_000_000, 1024, 1400).endsWith(`store-max-bytes to at most ${234 * MIB}`));
  assert.ok(linesOf(2_000_000, 1024, 1056).endsWith(`store-max-bytes to at most ${200 * MIB}`));
  assert.match(linesOf(500_000, 1024, 200), /enlarge the disk$/u);
});

test("'quorate why read-only' and the status in JSON give a state's size before the store is full", () => {
  const evidence = evidenceOf({ n2: { ...STATE, stateMachineBytes: 1024, keyCount: 0 } });
  assert.match(whyReadOnly(evidence).facts.join(), /state takes 1.0 KiB of at most 2.0 KiB/u);
  assert.match(
    JSON.stringify(reportFields(evidence.report)),
    /"stateMachineBytes":"1024","stateMachineMaxBytes":"2048"/u,
  );
});
