import assert from "node:assert/strict";
import { test } from "node:test";

import { haveRejoined } from "../../src/cluster/health/cluster-progress.ts";
import { statusOf, SyntheticCluster } from "../dash/synthetic.ts";

test("'quorate heal' waits for lagging or campaigning nodes to rejoin, but does not wait for nodes that are down", () => {
  const cluster = new SyntheticCluster(["n1", "n2", "n3"]);
  const isDone = (): boolean => haveRejoined(cluster.state.report, ["n1"]);
  cluster.report();
  cluster.report(["n1"], { role: "preCandidate" });
  assert.equal(isDone(), false);
  const peers = statusOf("n2", cluster.ids).peers.map((peer) => ({ ...peer, lagging: true }));
  cluster.report(cluster.ids, { peers });
  assert.equal(isDone(), false);
  cluster.report();
  for (const id of ["n3", "n2"]) {
    cluster.refuse(id);
    assert.equal(isDone(), true);
  }
});
