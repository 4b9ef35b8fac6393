/*
 * The cluster's current addresses, which may differ from those that the dashboard started with.
 * Pure.
 */
import { leaderStatus, statusOf, relayEndpoint } from "../cluster/health/node-health.ts";
import type { ClusterState } from "./cluster-state.ts";

/** The addresses at which members reply directly. */
export function workingEndpoints({ report }: ClusterState): string[] {
  return report.nodes
    .filter((node) => statusOf(node)?.retired === false && relayEndpoint(node) === null)
    .filter((node) => report.members.some(({ id }) => id === node.id))
    .map(({ address }) => address);
}

/**
 * The addresses to unsubscribe from: they neither reply nor belong to a member or a local node any
 * more, and another cluster may reuse them. An endpoint that the user gave is kept, because it may
 * be a load balancer.
 */
export function abandonedAddresses(state: ClusterState, given: readonly string[]): string[] {
  const { links, local, report } = state;
  if (leaderStatus(report) === null) return [];
  const all = [...links.values()];
  const live = all.filter(({ verdict: linkState }) => linkState === "live");
  const known = [...live, ...local, ...live.flatMap(({ status }) => status?.members ?? [])];
  const kept = new Set([
    ...known.map(({ address }) => address),
    ...(local.length > 0 ? [] : given),
  ]);
  return [...links.keys()].filter((address) => !kept.has(address));
}
