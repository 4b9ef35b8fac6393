import type { Deployment } from "./deployment.ts";
import type { Testbed } from "../machine/testbed.ts";

/**
 * The ways in which a whole cluster stops committing. A freeze, or stalled or full disks, need not
 * cause a change of leader.
 */
export const OUTAGE_KINDS = [
  "quorumDown",
  "allDown",
  "partition",
  "frozen",
  "followersFrozen",
  "disksStalled",
  "followersStalled",
  "disksFull",
] as const;

/** A `failedTransfer` of leadership lasts for one election timeout, so it needs a long one. */
export type OutageKind = (typeof OUTAGE_KINDS)[number] | "failedTransfer";

/** Stops the cluster from committing until the returned function is called. */
export function beginOutage(
  testbed: Testbed,
  cluster: Deployment,
  kind: OutageKind,
  restart: (host: string) => void = (host) => cluster.servers[cluster.hosts.indexOf(host)]?.start(),
): () => void {
  const { hosts, leader } = cluster;
  const random = testbed.random.fork(`outage ${testbed.trace.count}`);
  const servers = random.shuffle(cluster.servers);
  const followers = servers.length === 1 ? servers : servers.filter((server) => server !== leader);
  const majority = servers.slice(0, Math.floor(servers.length / 2) + 1);
  const groups: Partial<Record<OutageKind, typeof servers>> = {
    quorumDown: majority,
    followersFrozen: followers,
    followersStalled: followers,
    failedTransfer: followers.slice(0, 1),
  };
  const affected = groups[kind] ?? servers;
  testbed.trace.record("outage", kind, 0);
  testbed.coverage.add("outages");
  const repairs = affected.map((server): (() => void) => {
    const { host, process, data } = server;
    switch (kind) {
      case "quorumDown":
      case "allDown":
        server.crash(random.chance(0.5));
        return () => restart(host);
      case "partition":
        return testbed.partition(host, hosts);
      case "failedTransfer":
        leader?.transferLeadership(server.id, () => undefined);
        // The target stays cut off, because a late TimeoutNow would begin a second outage.
        testbed.partition(host, hosts);
        return () => undefined;
      case "frozen":
      case "followersFrozen":
        process?.pause();
        return () => process?.resume();
      case "disksStalled":
      case "followersStalled":
        server.stallDisk(Infinity);
        return () => data.disk.trouble.end();
      case "disksFull":
        data.disk.trouble.isFull = true;
        return () => data.disk.trouble.end();
    }
  });
  return () => {
    for (const repair of repairs) repair();
  };
}
