import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { NodeStatus } from "@quorate/wire";
import { addressOf, statusOf, SyntheticCluster } from "../dash/synthetic.ts";

const THREE = ["n1", "n2", "n3"];

describe("dashboard view: cluster health", () => {
  const healthOf = (cluster: SyntheticCluster) => cluster.view().health;

  it("dashboard: the cluster's health goes from 'healthy' to 'degraded', 'noQuorum' and 'unreachable' as nodes fail", () => {
    const cluster = new SyntheticCluster(THREE);
    const seen = [healthOf(cluster)];
    cluster.report();
    seen.push(healthOf(cluster));
    for (const id of ["n3", "n1", "n2"]) {
      cluster.refuse(id);
      seen.push(healthOf(cluster));
    }
    assert.deepEqual(seen, ["connecting", "healthy", "degraded", "noQuorum", "unreachable"]);
  });

  it("dashboard: shows 'connecting' instead of 'noQuorum' until every node has had time to reply", () => {
    const cluster = new SyntheticCluster(THREE);
    cluster.report(["n1"]);
    assert.equal(healthOf(cluster), "connecting");
  });

  it("dashboard: when a majority is up but has no leader, shows 'noLeader' and how long the leader has been missing", () => {
    const cluster = SyntheticCluster.healthy(THREE);
    cluster.report(["n2"], { role: "follower", leaderId: null, electionTimerLeft: 0.5 });
    cluster.pass(1_200);
    const view = cluster.view();
    assert.equal(view.health, "noLeader");
    assert.equal(view.noLeaderForMs, 1_200);
  });

  it("dashboard: shows 'degraded' if a disk is full, and 'noLeader' if the leader is isolated", () => {
    const cluster = SyntheticCluster.healthy(THREE);
    change(cluster, "n1", { storageState: "full" });
    assert.equal(healthOf(cluster), "degraded");
    change(cluster, "n1", { storageState: "ok" });
    assert.equal(healthOf(cluster), "healthy");
    const cut = { direction: "to", dropRate: 1, delayMs: 0 } as const;
    const faults = ["n1", "n3"].map((peer) => ({ peer, ...cut }));
    change(cluster, "n2", { faults });
    assert.equal(healthOf(cluster), "noLeader");
  });

  // Rules: S32
  it("the number of tolerated failures is the number of live voters minus the quorum (Raft §5.3)", () => {
    const cluster = SyntheticCluster.healthy(["n1", "n2", "n3", "n4", "n5"]);
    const safe = () => cluster.view().report.failureTolerance;
    const seen = [safe()];
    for (const id of ["n5", "n4", "n3"]) {
      cluster.refuse(id);
      seen.push(safe());
    }
    assert.deepEqual(seen, [2, 1, 0, -1]);
  });
});

describe("dashboard view: node rows", () => {
  const rowOf = (cluster: SyntheticCluster, id: string) => {
    const row = cluster.view().rows.find((known) => known.id === id);
    assert.ok(row !== undefined);
    return row;
  };

  it("dashboard: a node that is reachable at two addresses has only one row", () => {
    const cluster = SyntheticCluster.healthy(THREE);
    cluster.input({ kind: "watch", address: "localhost:7001", nodeId: null });
    const status = statusOf("n1", THREE);
    const report = { kind: "state", status } as const;
    cluster.input({ kind: "link", address: "localhost:7001", report });
    const ids = cluster.view().rows.map((row) => row.id);
    assert.deepEqual(ids, THREE);
  });

  it("node names sort numerically, so n9 precedes n10", () => {
    const cluster = SyntheticCluster.healthy(["n10", "n9", "n1"]);
    const ids = cluster.view().rows.map((row) => row.id);
    assert.deepEqual(ids, ["n1", "n9", "n10"]);
  });

  it("dashboard: a follower's lag is computed from the follower's last index or the leader's matchIndex, whichever is higher", () => {
    const cluster = SyntheticCluster.healthy(THREE);
    change(cluster, "n2", { lastLogIndex: 1100 });
    assert.equal(rowOf(cluster, "n1").lag, 53);
    const peers = statusOf("n2", THREE).peers.map((peer) => ({ ...peer, matchIndex: 1098 }));
    change(cluster, "n2", { peers });
    assert.equal(rowOf(cluster, "n1").lag, 2);
    assert.equal(rowOf(cluster, "n2").lag, 0);
  });

  it("dashboard: when a local node's process is paused or stopped, the node is shown as paused or down at once", () => {
    const cluster = SyntheticCluster.healthy(THREE);
    const local = (state: "paused" | "stopped") =>
      cluster.input({
        kind: "local",
        nodes: [{ id: "n3", address: addressOf("n3"), state, pid: null }],
      });
    cluster.pass(1_500, ["n3"]);
    assert.equal(rowOf(cluster, "n3").condition, "silent");
    local("paused");
    assert.equal(rowOf(cluster, "n3").condition, "paused");
    local("stopped");
    assert.equal(rowOf(cluster, "n3").condition, "down");
  });

  it("a node that is loading its data is shown as starting, not as down", () => {
    const cluster = SyntheticCluster.healthy(THREE);
    cluster.refuse("n3");
    const starting = { percent: 43, doing: "loading its snapshot", moves: 1 };
    const node = { id: "n3", address: addressOf("n3"), state: "running", pid: 7 } as const;
    cluster.input({ kind: "local", nodes: [{ ...node, starting }] });
    const row = rowOf(cluster, "n3");
    assert.deepEqual(
      [row.condition, row.unavailabilityNote],
      ["starting", "43 %: loading its snapshot"],
    );
    cluster.report(["n3"]);
    assert.equal(rowOf(cluster, "n3").condition, "follower", "it answers: that is newer");
  });

  it("the last status of a node that went down is kept and marked stale", () => {
    const cluster = SyntheticCluster.healthy(THREE);
    cluster.refuse("n3");
    const row = rowOf(cluster, "n3");
    assert.equal(row.isStale, true);
    assert.equal(row.status?.commitIndex, 1045);
    assert.equal(row.roundTripMs, null);
    assert.equal(rowOf(cluster, "n1").isStale, false);
  });

  it("dashboard: a non-voting member is shown as a learner or as awaiting promotion, and is not counted in the cluster size", () => {
    const cluster = new SyntheticCluster(THREE);
    for (const role of ["learner", "staging"] as const) {
      const members = THREE.map((id) => ({
        id,
        address: addressOf(id),
        voter: id !== "n3",
        role: id === "n3" ? role : ("voter" as const),
      }));
      cluster.report(THREE, { members });
      assert.equal(rowOf(cluster, "n3").condition, role);
      assert.equal(cluster.view().report.voterCount, 2);
    }
  });

  it("a removed node is shown as retired instead of with its last role", () => {
    const cluster = new SyntheticCluster(THREE);
    const members = ["n1", "n2"].map((id) => ({
      id,
      address: addressOf(id),
      voter: true,
      role: "voter" as const,
    }));
    cluster.report(THREE, { members });
    cluster.report(["n3"], { retired: true, members });
    assert.equal(rowOf(cluster, "n3").condition, "retired");
    assert.equal(cluster.view().report.voterCount, 2);
  });
});

function change(cluster: SyntheticCluster, id: string, changed: Partial<NodeStatus>): void {
  cluster.receive(id, { kind: "delta", changed });
}
