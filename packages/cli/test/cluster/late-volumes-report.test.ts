import assert from "node:assert/strict";
import { test } from "node:test";
import type { NodeStatus } from "@quorate/wire";

import { reportCluster } from "../../src/cluster/health/cluster-report.ts";
import type { NodeObservation } from "../../src/cluster/health/node-health.ts";
import type { ClusterReport } from "../../src/cluster/health/report-types.ts";
import { diagnose } from "../../src/why/answers.ts";
import { replied, statusOf } from "../dash/synthetic.ts";

const SUCCESSOR = "n3.0a1b2c";
const IDS = ["n1", "n2", SUCCESSOR];
const MEMBERS = statusOf("n1", IDS).members.map((member) =>
  member.id === SUCCESSOR ? { ...member, provisional: true as const } : member,
);

function answered(id: string, facts: Partial<NodeStatus> = {}): NodeObservation {
  return replied(statusOf(id, IDS, { members: MEMBERS, ...facts }));
}

function remedyOf(report: ClusterReport, wanted: string): string {
  const { causes } = diagnose({ report, events: new Map() }, 0);
  return causes.find(({ code }) => code === wanted)?.remedy ?? "";
}

test("cluster status: suggests 'member promote' for a replacement node that is still a provisional voter", () => {
  const report = reportCluster(IDS.map((id) => answered(id)));
  assert.equal(report.health, "healthy");
  assert.match(report.nodes[2]?.note ?? "", /^provisional.*member promote n3\.0a1b2c$/u);
});

test("'quorate status' and 'quorate why' report a node that needs an operator's confirmation to join", () => {
  const text = "is waiting to join: … If it is lost: quorate member replace n1 n1.ffffff host:1";
  const waiting = {
    reason: "admission",
    text,
    needsOperator: true,
    name: "n1",
    initialCluster: [],
    reservation: null,
  } as const;
  const blank = { ...answered("n1"), answer: { kind: "refused" }, waiting } as const;
  const report = reportCluster([answered("n2"), blank, answered(SUCCESSOR)]);
  assert.equal(report.health, "degraded");
  assert.match(report.reasons.join(), /n1 is not replaced automatically/u);
  assert.match(remedyOf(report, "needsConfirmation"), /quorate member replace n1 n1\.ffffff/u);
});

test("cluster status: advises wiping a replaced node's old data only if the cluster has a leader", () => {
  const leaderless = { role: "follower", leaderId: null } as const;
  const returned = answered(SUCCESSOR, { ...leaderless, nodeId: "n3", retired: true });
  const led = reportCluster([answered("n1"), answered("n2"), returned]);
  assert.match(led.reasons.join(), /n3 runs on data from before n3\.0a1b2c replaced it/u);
  assert.match(remedyOf(led, "lateVolume"), /which disk is mounted.*empty its data directory/u);
  const lost = reportCluster([answered("n1", leaderless), returned]);
  assert.match(
    remedyOf(lost, "lateVolume"),
    /old data of n3.*which disk is mounted.*data of n3\.0a1b2c/u,
  );
});
