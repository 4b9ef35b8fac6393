import assert from "node:assert/strict";
import { test } from "node:test";
import type { MemberStatus, NodeStatus } from "@quorate/wire";
import * as fc from "fast-check";

import { describeFaultTolerance } from "../../src/cluster/reports/cluster-wording.ts";
import { withoutNode } from "../../src/cluster/reports/loss-plan.ts";
import { tolerableFailures } from "../../src/cluster/health/safe-losses.ts";
import { whyNoLeader, whyNotCommitted } from "../../src/why/answers.ts";
import { addressOf, SyntheticCluster } from "../dash/synthetic.ts";

const SIX = ["n1", "n2", "n3", "n4", "n5", "n6"];

test("the reported number of tolerated node failures matches a brute-force search, for random memberships and cut links", async () => {
  const id = fc.constantFrom(...SIX);
  const group = fc.subarray(SIX, { minLength: 1 });
  const groups = fc.array(group, { minLength: 1, maxLength: 2 });
  const cuts = fc.array(fc.record({ from: id, to: id }), { maxLength: 8 });
  const property = fc.property(groups, fc.subarray(SIX), cuts, (voting, there, drawn) => {
    const lines = drawn.filter(({ from, to }) => from !== to);
    const hears = (a: string, b: string) =>
      !lines.some(({ from, to }) => [from, to].toSorted().join() === [a, b].toSorted().join());
    const canLead = (hub: string, left: string[]) =>
      voting.flat().includes(hub) &&
      voting.every(
        (ids) => 2 * ids.filter((one) => left.includes(one) && hears(hub, one)).length > ids.length,
      );
    let fewest = Infinity;
    for (let lost = 0; lost < 1 << there.length; lost += 1) {
      const left = there.filter((_, at) => (lost & (1 << at)) === 0);
      if (left.some((hub) => canLead(hub, left))) continue;
      fewest = Math.min(fewest, there.length - left.length);
    }
    assert.equal(Math.max(-1, tolerableFailures(voting, there, lines)), fewest - 1);
  });
  await fc.assert(property, { seed: 1, numRuns: 2000 });
});

function reportOf(changes: Record<string, Partial<NodeStatus>>) {
  const cluster = new SyntheticCluster(Object.keys(changes));
  for (const [id, status] of Object.entries(changes)) cluster.report([id], status);
  return cluster.state.report;
}

test("during joint consensus, failure tolerance also requires a majority of the old voters (Raft §6)", () => {
  const member = (id: string, more: Partial<MemberStatus> = {}): MemberStatus => ({
    id,
    address: addressOf(id),
    voter: true,
    role: "voter",
    ...more,
  });
  const members = [
    member("n1"),
    member("n2"),
    member("n3", { role: "leaving" }),
    member("n4", { incoming: true }),
  ];
  const whole = reportOf({ n1: { members }, n2: { members }, n3: { members }, n4: { members } });
  assert.equal(whole.failureTolerance, 1);
  const { verdict } = whyNotCommitted({ report: whole, events: new Map() }, 1046);
  assert.match(verdict, /a majority of both the old and the new voters/u);
  const weak = withoutNode(whole, "n3");
  assert.equal(describeFaultTolerance(weak), "3/3 up, 2/3 of the old voters; tolerates no failure");
  const stopped = withoutNode(weak, "n2");
  assert.equal(stopped.health, "noQuorum");
  assert.match(
    whyNoLeader({ report: stopped, events: new Map() }).causes[0]?.text ?? "",
    /a majority of n1 n2 n3 is also needed/u,
  );
});

test("a three-node cluster is reported as tolerating no failure if a disk is full or the followers' link is cut", () => {
  assert.equal(
    describeFaultTolerance(reportOf({ n1: { storageState: "full" }, n2: {}, n3: {} })),
    "3/3 up, 1 out of space; tolerates no failure",
  );
  const faults = [{ peer: "n3", direction: "to", dropRate: 1, delayMs: 0 }] as const;
  assert.equal(reportOf({ n1: { faults }, n2: {}, n3: {} }).failureTolerance, 0);
});
