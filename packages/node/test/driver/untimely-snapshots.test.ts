import assert from "node:assert/strict";
import { test } from "node:test";
import { configurationOf } from "@quorate/wire";
import { SimSnapshotStore } from "../../../sim/src/disk/sim-snapshot-store.ts";
import { SnapshotSender } from "../../src/driver/snapshot-sender.ts";
import { SnapshotCluster, TestDisk } from "./snapshot-cluster.ts";

/** n2 has joined, and does not know the first configuration. */
function twoNodes(): SnapshotCluster {
  const cluster = new SnapshotCluster(["n1", "n2"], { snapshotLogBytes: 1000 });
  cluster.disks.set("n1", new TestDisk(configurationOf({ voters: ["n1"], learners: ["n2"] })));
  cluster.disks.set("n2", new TestDisk(configurationOf({ voters: [] })));
  for (const id of cluster.ids) cluster.start(id);
  cluster.leader();
  cluster.runFor(500);
  return cluster;
}

test("snapshots: a joining node keeps no snapshot of its own before it knows the membership", () => {
  const cluster = twoNodes();
  cluster.write(1, 1000);
  cluster.runUntilEqual("n2");
  cluster.runFor(100);
  assert.deepEqual([cluster.told, cluster.disk("n2").files.count], [["n1: taken 2"], 0]);
});

test("snapshots: no snapshot starts while an entry is partly applied", () => {
  const cluster = twoNodes();
  const machine = Object.assign(cluster.life("n1").machine, { isMidEntry: true });
  cluster.write(1, 1000);
  cluster.runFor(100);
  assert.equal(cluster.told.length, 0);
  machine.isMidEntry = false;
  cluster.runFor(100);
  assert.deepEqual(cluster.told, ["n1: taken 2"]);
});

test("snapshots: if the leader takes a new snapshot just as a transfer starts, InstallSnapshot carries the new snapshot's index", () => {
  const cluster = twoNodes();
  cluster.write(1, 1000);
  cluster.runFor(100);
  const {
    files,
    recovered: { snapshot },
  } = cluster.disk("n1");
  const { process: clock, driver } = cluster.life("n1");
  const sent: number[] = [];
  const sender = new SnapshotSender(
    {
      nodeId: "n1",
      clock,
      store: new SimSnapshotStore({
        files,
        current: () => snapshot,
        later: (done) => clock.soon(done),
      }),
      chunkMaxBytes: 1000,
      bytesPerSecond: Infinity,
      resendTicks: 10,
      send: (_to, { lastIncludedIndex }) => sent.push(lastIncludedIndex),
      isDelivering: () => false,
      wouldCompact: () => false,
      onSending: () => undefined,
    },
    { ...snapshot, lastIncludedIndex: 1 },
  );
  const view = driver.view();
  const peers = view.peers.map((peer) => ({
    ...peer,
    state: "snapshot" as const,
    recentlyActive: true,
  }));
  sender.startTransfer("n2", { ...view, peers });
  sender.onSnapshotDurable(snapshot, { ...view, peers });
  cluster.runFor(10);
  assert.deepEqual(sent, [2]);
});
