import assert from "node:assert/strict";
import { test } from "node:test";
import type { SurvivorLog } from "../../src/index.ts";
import { RecoveryError } from "../../src/recovery/recovery-error.ts";
import type { Assessment } from "../../src/recovery/recovery-plan.ts";
import { assessRecovery } from "../../src/recovery/recovery-plan.ts";
import type { ReachedNode } from "../../src/recovery/survey.ts";
import { describeTransientFailure } from "../../src/recovery/survey.ts";
import { ConnectionError } from "../../src/net/index.ts";

const VOTERS = ["n1", "n2", "n3", "n4", "n5"];

/** A member of five whose log has these terms, and is committed up to `commitIndex`. */
function node(
  id: string,
  terms: readonly number[],
  commitIndex: number,
  log: Partial<SurvivorLog> = {},
): ReachedNode {
  const runs = Map.groupBy(terms, (term) => term);
  return {
    clusterId: "test",
    via: `${id}:1`,
    phase: "member",
    connected: [],
    plan: null,
    log: {
      id,
      name: id,
      incarnation: `disk-${id}`,
      address: `${id}:1`,
      origin: "old",
      replaces: [],
      lastLogIndex: terms.length,
      lastLogTerm: terms.at(-1) ?? 0,
      commitIndex,
      commitTerm: terms[commitIndex - 1] ?? 0,
      revision: 0,
      logTail: [...runs].map(([term, { length }]) => ({ term, count: length })),
      damagedUpTo: null,
      voters: VOTERS,
      votersOutgoing: [],
      members: VOTERS.map((member) => ({ id: member, address: `${member}:1` })),
      ...log,
    },
  };
}

function planned(...nodes: ReachedNode[]): Assessment {
  const outcome = assessRecovery({ nodes, failures: new Map() });
  if (outcome instanceof RecoveryError) throw outcome;
  return outcome;
}

function refusal(...nodes: ReachedNode[]): string {
  const outcome = assessRecovery({ nodes, failures: new Map() });
  return outcome instanceof RecoveryError ? outcome.code : "none";
}

/** The source, and how many entries each survivor may lose. */
function choice(...nodes: ReachedNode[]): unknown[] {
  const { source, survivors } = planned(...nodes);
  return [source.log.id, ...survivors.map(({ divergentEntries }) => divergentEntries)];
}

test("recovery plan: with equal last terms the longer log is chosen, even if its commitIndex is lower", () => {
  assert.deepEqual(choice(node("n1", [1, 1, 1], 3), node("n2", [1, 1, 1, 1], 1)), ["n2", 0, 0]);
});

test("recovery plan: picks the node with the highest last log term, not the longest log", () => {
  assert.deepEqual(choice(node("n1", [1, 1, 1, 1], 1), node("n2", [1, 1, 2], 1)), ["n2", 2, 0]);
  assert.deepEqual(choice(node("n1", [1, 1, 1, 1], 1), node("n2", [1, 1, 2], 3)), ["n2", 0, 0]);
});

test("recovery plan: a log that lacks a known committed entry is not chosen, even if its last term is higher (Figure 8)", () => {
  assert.deepEqual(choice(node("n1", [1, 2], 2), node("n2", [1, 3], 1)), ["n1", 0, 1]);
});

test("recovery plan: entries that were compacted out of the chosen log are not reported as lost", () => {
  const compacted = node("n2", [1, 1, 1, 1], 4, { logTail: [] });
  assert.deepEqual(choice(node("n1", [1, 1, 1], 1), compacted), ["n2", 0, 0]);
});

test("recovery plan: recovery is refused while a quorum is still reachable", () => {
  const [n1, n2, n3] = [node("n1", [1], 1), node("n2", [1], 1), node("n3", [1], 1)];
  assert.equal(refusal(n1, n2), "none");
  assert.equal(refusal(n1, n2, n3), "quorum");
  assert.equal(refusal({ ...n1, phase: "leader" }), "quorum");
  assert.equal(refusal({ ...n1, phase: "sealed" }, n2, n3), "sealedQuorum");
  assert.equal(refusal({ ...n1, phase: "reserved" }, n2, n3), "none");
  const joint = { voters: ["n1", "n2", "n3"], votersOutgoing: ["n3", "n4", "n5"] };
  assert.equal(refusal(node("n1", [1, 1], 1, joint), n2, n3), "none");
  assert.equal(refusal(node("n1", [1, 1], 1, joint), n3, node("n4", [1], 1)), "quorum");
});

test("recovery plan: recovery is refused if a live member is not directly reachable or the nodes belong to different clusters", () => {
  const n1 = node("n1", [1], 1);
  assert.equal(refusal({ ...n1, connected: ["n4"] }), "hidden");
  assert.equal(refusal({ ...n1, via: "balancer:1" }), "hidden");
  assert.equal(refusal(n1, node("n2", [1], 1, { origin: "other" })), "mismatch");
  assert.equal(refusal(n1, node("n2", [1], 1, { name: "n1" })), "mismatch");
  assert.equal(refusal(), "unreachable");
});

test("recovery plan: removed nodes and nodes from before an earlier recovery do not count as survivors", () => {
  const { plan, ignored } = planned(
    node("n1", [1], 1, { origin: "new", replaces: ["old"] }),
    node("n2", [1, 2, 3], 3),
    { ...node("n3", [1, 1], 2, { origin: "new" }), phase: "retired" },
  );
  assert.deepEqual([plan.lost, ignored], [VOTERS.slice(1), ["n2", "n3"]]);
});

test("recovery plan: the plan id changes when the surviving nodes, their logs or their disks change", () => {
  const idOf = (...nodes: ReachedNode[]): string => planned(...nodes).plan.id;
  const id = idOf(node("n1", [1, 1], 1));
  assert.equal(idOf({ ...node("n1", [1, 1], 2), phase: "sealed" }), id);
  const others = [
    idOf(node("n1", [1, 1, 1], 1)),
    idOf(node("n1", [1, 2], 1)),
    idOf(node("n1", [1, 1], 1, { incarnation: "another" })),
    idOf(node("n1", [1, 1], 1), node("n2", [1], 1)),
  ];
  assert.equal(new Set([id, ...others]).size, 5);
});

test("recovery plan: asks the operator to stop banned nodes first", () => {
  const copies = ["n2", "n3"].map((id) => ({ ...node(id, [1], 1), isExcluded: true as const }));
  const outcome = assessRecovery({
    nodes: [node("n1", [1, 1], 2), ...copies],
    failures: new Map(),
  });
  assert.ok(outcome instanceof RecoveryError);
  assert.deepEqual([outcome.code, outcome.message], ["mismatch", "stop n2, n3 first"]);
  assert.deepEqual(planned(...copies).plan.lost, ["n1", "n4", "n5"]);
});

test("recovery plan: a new plan is refused while an earlier recovery is unfinished", () => {
  const [n1, n2] = [node("n1", [1], 1), node("n2", [1], 1)];
  const { plan } = planned(n1, n2);
  assert.equal(refusal({ ...n1, plan }, { ...n2, plan, phase: "sealed" }), "unfinished");
});

test("recovery plan: planning is aborted if a node denies access, but not if a node is shutting down", () => {
  const refused = new ConnectionError("helloRefused", "n1:1", { message: "bad certificate" });
  assert.throws(() => describeTransientFailure("n1:1", refused), { code: "denied" });
  const reply = {
    type: "ErrorReply",
    requestId: 1,
    message: "no",
    outcome: "notApplied",
    leaderId: null,
    leaderAddress: null,
  } as const;
  assert.throws(() => describeTransientFailure("n1:1", { ...reply, code: "permissionDenied" }), {
    code: "denied",
  });
  assert.equal(describeTransientFailure("n1:1", { ...reply, code: "stopping" }), "n1:1: no");
});

test("recovery plan: a damaged log counts toward a quorum only if a voter's whole log reaches its former end", () => {
  const [n1, n2] = [node("n1", [1, 2, 2], 1), node("n2", [1], 1)];
  const damaged = (id: string, damagedUpTo: number, damagedTerm?: number): ReachedNode =>
    node(id, [1], 1, { damagedUpTo, ...(damagedTerm === undefined ? {} : { damagedTerm }) });
  for (const [index, term, code] of [
    [3, 2, "quorum"],
    [4, 2, "none"],
    [9, 1, "quorum"],
    [2, 3, "none"],
    [3, undefined, "quorum"],
    [4, undefined, "none"],
  ] as const) {
    assert.equal(refusal(n1, n2, damaged("n3", index, term)), code, `${index}@${term}`);
  }
  const n3 = damaged("n3", 3, 2);
  assert.equal(refusal(damaged("n1", 3, 2), damaged("n2", 3, 2), n3), "none");
  // Neither a learner nor a node that has begun to restore can be elected.
  const others = [n2, n3, node("n4", [1], 1)];
  const voters = ["n2", "n3", "n4", "n5"];
  assert.equal(refusal({ ...n1, log: { ...n1.log, voters } }, ...others), "none");
  assert.equal(refusal({ ...n1, phase: "reserved" }, ...others), "none");
  assert.equal(refusal({ ...n1, phase: "sealed" }, ...others), "sealedQuorum");
});

test("recovery plan: beside a quorum, the refusal says how each node of an unfinished recovery returns", () => {
  const [n1, n2] = [node("n1", [1], 1), node("n2", [1], 1)];
  const nodes = VOTERS.slice(2).map((id) => node(id, [1], 1));
  nodes.push({ ...n1, phase: "reserved" }, { ...n2, phase: "sealed" });
  const outcome = assessRecovery({ nodes, failures: new Map() });
  assert.ok(outcome instanceof RecoveryError);
  assert.match(outcome.why.join("\n"), /sealed n2.*recover --cancel\nn1 .*replace it/u);
});
