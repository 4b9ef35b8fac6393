import assert from "node:assert/strict";
import { test } from "node:test";

import type { NodeStatus } from "@quorate/wire";
import { upgradeLines } from "../../src/cluster/reports/upgrade-lines.ts";
import { Hints } from "../../src/shell/hints.ts";
import { SyntheticCluster } from "../dash/synthetic.ts";

const OLD = { softwareVersion: "0.8.0", format: 12, newestFormat: 12 };
const NEW = { softwareVersion: "0.8.0", format: 12, newestFormat: 13 };
const HELD = { ...NEW, isUpgradeHeld: true };
const FINISHED = { ...NEW, format: 13 };

function linesOf(...changes: readonly Partial<NodeStatus>[]): string {
  const { report } = SyntheticCluster.healthy(["n1", "n2", "n3"]).state;
  const nodes = report.nodes.map((node, at) => {
    assert.ok(node.answer.kind === "answered");
    const status = { ...node.answer.status, ...changes[at] };
    return { ...node, answer: { ...node.answer, status } };
  });
  const hints = new Hints("quorate", () => true);
  return upgradeLines({ ...report, nodes }, (_tone, text) => text, hints).join("\n");
}

test("upgrade status: prints nothing when all nodes run the same version", () => {
  assert.equal(linesOf(OLD, OLD, OLD), "");
  assert.equal(linesOf(FINISHED, FINISHED, HELD), "");
});

test("upgrade status: lists the nodes' differing versions, and says whether the data format upgrade is deferred", () => {
  assert.match(
    linesOf(NEW, OLD, OLD),
    /\(reads up to format 13\) on n1; .* on n2, n3\.\n.* is not held/u,
  );
  assert.match(linesOf(HELD, OLD, OLD), /Mixed.*\n.*format 12 is held.*When all run the new/u);
  const patched = { ...FINISHED, softwareVersion: "0.8.1" };
  assert.match(linesOf(patched, FINISHED, FINISHED), /^! Mixed versions: 0\.8\.1 [^\n]*$/u);
});

test("upgrade status: reports which nodes can still be downgraded", () => {
  const begun = { ...HELD, format: 13 };
  assert.match(linesOf(HELD, begun, HELD), /^[^\n]*begun, so n2 cannot go back.*finish-upgrade$/u);
  assert.equal(linesOf(FINISHED, begun, HELD), "");
  assert.match(
    linesOf(HELD, HELD, { nodeId: "n9" }),
    /so the nodes that replied can go back, unless a finish was attempted/u,
  );
});

test("upgrade status: suggests finish-upgrade while the upgrade is unfinished", () => {
  assert.match(linesOf(HELD, HELD, NEW), /^! Unfinished upgrade.*Next: quorate finish-upgrade$/u);
});
