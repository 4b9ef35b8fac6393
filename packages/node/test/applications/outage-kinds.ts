import assert from "node:assert/strict";
import type { Deployment } from "../../../sim/src/applications/deployment.ts";
import type { SimNode } from "../../../sim/src/machine/sim-node.ts";

/** Takes the cluster away, and returns a function that brings it back. Every follower goes down. */
type Outage = (cluster: Deployment) => () => void;

function freeze(servers: readonly SimNode[]): () => void {
  for (const { process } of servers) process?.pause();
  return () => {
    for (const { process } of servers) process?.resume();
  };
}

export const OUTAGES: Readonly<Record<string, Outage>> = {
  killed: (cluster) => {
    cluster.stop();
    return () => cluster.start();
  },
  frozen: ({ servers }) => freeze(servers),
  "without a quorum": ({ servers, leader }) => {
    assert.ok(leader !== null);
    return freeze(servers.filter((server) => server !== leader));
  },
};
