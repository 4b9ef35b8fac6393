/*
 * Pure functions that work out the cluster's current addresses, which may differ from those that
 * the dashboard started with.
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
export function abandonedAddresses(
  state: ClusterState,
  userEndpoints: readonly string[],
): string[] {
  const { links, local, report } = state;
  if (leaderStatus(report) === null) return [];
  const allLinks = [...links.values()];
  const live = allLinks.filter(({ verdict: linkState }) => linkState === "live");
  const knownNodes = [...live, ...local, ...live.flatMap(({ status }) => status?.members ?? [])];
  const keptAddresses = new Set([
    ...knownNodes.map(({ address }) => address),
    ...(local.length > 0 ? [] : userEndpoints),
  ]);
  return [...links.keys()].filter((address) => !keptAddresses.has(address));
}
