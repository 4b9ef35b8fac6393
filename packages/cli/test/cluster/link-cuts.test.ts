import assert from "node:assert/strict";
import { test } from "node:test";

import { RequestError } from "@quorate/client/lib";

import { exitReasonForOutcomes } from "../../src/target/observed-cluster.ts";
import type { CutOutcome } from "../../src/cluster/health/link-cuts.ts";
import {
  uncutLinks,
  cutsBetween,
  cutsOneWay,
  describeCuts,
  linkFaultsForNode,
  partitionSides,
} from "../../src/cluster/health/link-cuts.ts";

const FIVE = ["n1", "n2", "n3", "n4", "n5"];

test("link cuts: the sender and the receiver both get a rule to drop the link's messages", () => {
  const cuts = cutsBetween([["n1"], ["n2", "n3"]]);
  assert.equal(cuts.length, 4);
  const at = (id: string): string[] =>
    linkFaultsForNode(id, cuts).map(({ peer, direction }) => `${direction} ${peer}`);
  assert.deepEqual(at("n1").toSorted(), ["from n2", "from n3", "to n2", "to n3"]);
  assert.deepEqual(at("n2").toSorted(), ["from n1", "to n1"]);
  assert.deepEqual(at("n4"), []);
  assert.deepEqual(linkFaultsForNode("n3", cutsOneWay(["n1"], ["n3"])), [
    { peer: "n1", direction: "from", dropRate: 1, delayMs: 0 },
  ]);
});

test("link cuts: a full partition is printed as groups of nodes, and a partial partition as a list of cut links", () => {
  const halves = cutsBetween([
    ["n4", "n1"],
    ["n2", "n3", "n5"],
  ]);
  assert.deepEqual(partitionSides(FIVE, halves), [
    ["n2", "n3", "n5"],
    ["n1", "n4"],
  ]);
  assert.equal(describeCuts(FIVE, halves), "{n1 n4} | {n2 n3 n5}");
  assert.equal(describeCuts(FIVE, cutsOneWay(["n10"], ["n2"])), "n10→n2");
  const bridge = cutsBetween([["n1"], ["n2"]]);
  assert.deepEqual(partitionSides(["n1", "n2", "n3"], bridge), [["n1", "n3", "n2"].toSorted()]);
  assert.equal(describeCuts(["n1", "n2", "n3"], bridge), "n1-n2");
});

test("link cuts: one-way cuts are described as directed links, not as a partition", () => {
  const cuts = cutsOneWay(["n1"], ["n2", "n3"]);
  assert.equal(describeCuts(["n1", "n2", "n3"], cuts), "n1→n2, n1→n3");
});

test("partition injection: a link counts as cut when at least one of the two nodes confirms the cut", () => {
  const outcome = (id: string, error: RequestError | null): CutOutcome => ({
    id,
    address: `${id}:1`,
    error,
  });
  const silent = new RequestError("unreachable", "notApplied", { message: "no answer" });
  const slow = new RequestError("timeout", "unknown", { message: "no answer in time" });
  const cuts = cutsBetween([["n1"], ["n2"], ["n3"]]);
  assert.deepEqual(uncutLinks(cuts, [outcome("n1", null), outcome("n2", null)]), []);
  const one = [outcome("n1", null), outcome("n2", silent), outcome("n3", silent)];
  assert.equal(describeCuts([], uncutLinks(cuts, one)), "n2-n3");
  assert.equal(exitReasonForOutcomes(one), "failed");
  assert.equal(exitReasonForOutcomes([outcome("n2", silent)]), "notApplied");
  assert.equal(exitReasonForOutcomes([outcome("n1", null), outcome("n2", slow)]), "outcomeUnknown");
});
