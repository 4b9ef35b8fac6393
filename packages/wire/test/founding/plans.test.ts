import assert from "node:assert/strict";
import { test } from "node:test";
import type { SurveyedNode } from "../../src/founding/ask-node.ts";
import { type InitStep, nextStep } from "../../src/founding/init-plan.ts";
import { nextRestoreStep, type RestoreGoal } from "../../src/founding/restore-plan.ts";

const members = [{ id: "n1", address: "n1:1" }];

/** The fields of a blank node that the plans read. */
function node(name: string, { hello = {}, status = {}, waiting = {} } = {}): SurveyedNode {
  return {
    address: `${name}:1`,
    hello: { from: name, isEmpty: true, capabilities: ["restore"], ...hello },
    status: {
      nodeId: name,
      clusterId: "c",
      incarnation: name,
      members: [],
      waiting: { name, reason: "init", initialCluster: members, ...waiting },
      ...status,
    },
  } as unknown as SurveyedNode;
}

function init(...nodes: SurveyedNode[]): InitStep {
  return nextStep({ members, nodes, unreachable: new Map() });
}

function restore(...nodes: SurveyedNode[]): InitStep {
  const backup = { id: "abc", sizeBytes: 1, isNewest: true, header: { origin: "saved", keys: 1 } };
  const goal = {
    backup,
    revision: 1,
    mustMatchConfig: true,
    hasReservedNodes: true,
  } as RestoreGoal;
  return nextRestoreStep({ members, nodes, unreachable: new Map() }, goal);
}

const CASES: readonly (readonly [string, typeof init, SurveyedNode[], RegExp])[] = [
  [
    "nodes of two clusters",
    init,
    [node("n1"), node("n2", { status: { clusterId: "d" } })],
    /^fail mismatch: .*n2:1 belongs to d/u,
  ],
  [
    "a node that is listed under the wrong name",
    init,
    [node("n1", { waiting: { name: "x" } })],
    /^fail mismatch: n1:1 is x, but is listed as n1/u,
  ],
  [
    "a node that waits to be added",
    init,
    [node("n1", { status: { waiting: null } })],
    /^wait refused: each initial member needs auto-join/u,
  ],
  [
    "a node that still has the backed-up cluster's data",
    restore,
    [node("n1", { hello: { isEmpty: false, origin: "saved" } })],
    /^fail hasHistory: .* is on n1/u,
  ],
  [
    "a node that another restore took over",
    restore,
    [node("n1", { waiting: { reservation: { restore: { backupId: "def" } } } })],
    /^fail restoring: .* id def/u,
  ],
];

for (const [what, decide, nodes, expected] of CASES) {
  test(`${decide.name}: does not create the cluster if the initial members include ${what}`, () => {
    const step = decide(...nodes);
    assert.ok("code" in step);
    assert.match(`${step.kind} ${step.code}: ${step.why.join()}`, expected);
  });
}

test("init: an endpoint that is not in the initial member list is ignored", () => {
  assert.deepEqual(init(node("n1"), node("n2")), {
    kind: "found",
    reservation: { ballot: 1, founders: [{ id: "n1", incarnation: "n1" }] },
  });
});
