/*
 * Pure functions that work out the cluster's current addresses, which may differ from those that
 * the dashboard started with.
 */
import { leaderStatus, statusOf, relayEndpoint } from "../cluster/health/node-health.ts";
import type { ClusterState } from "./cluster-state.ts";

/**
 * The addresses of the members that reply to the dashboard directly, without another node relaying
 * for them.
 */
export function workingEndpoints({ report }: ClusterState): string[] {
  return report.nodes
    .filter((node) => statusOf(node)?.retired === false && relayEndpoint(node) === null)
    .filter((node) => report.members.some(({ id }) => id === node.id))
    .map(({ address }) => address);
}

/**
 * The addresses that the dashboard should unsubscribe from, because another cluster may reuse them.
 * An address qualifies if it does not reply and no longer belongs to a member or a local node. For
 * a remote cluster, the endpoints that the user gave are kept, because they may be load balancers.
 */
export function abandonedAddresses(
  state: ClusterState,
  userEndpoints: readonly string[],
): string[] {
  const { links, localNodes, report } = state;
  if (leaderStatus(report) === null) return [];
  const allLinks = [...links.values()];
  const live = allLinks.filter(({ linkState }) => linkState === "live");
  const knownNodes = [
    ...live,
    ...localNodes,
    ...live.flatMap(({ status }) => status?.members ?? []),
  ];
  const keptAddresses = new Set([
    ...knownNodes.map(({ address }) => address),
    ...(localNodes.length > 0 ? [] : userEndpoints),
  ]);
  return [...links.keys()].filter((address) => !keptAddresses.has(address));
}
