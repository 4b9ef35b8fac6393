/*
 * Pure functions for a dashboard that connects through a load balancer. It then talks to a single
 * node, and sees only the members that this node can reach.
 */
import { describeRelayFailure, mayBeBalancer } from "../cluster/observation/balanced-endpoint.ts";
import type { ClusterState } from "./cluster-state.ts";
import type { LinkProblem, NodeLink } from "./node-link.ts";

/** The link to the load balancer. Null if any member has been reached at its own address. */
export function balancerLink({ links, localNodes }: ClusterState): NodeLink | null {
  const unrelayedLinks = [...links.values()].filter(
    ({ status, via }) => status !== null && via === undefined,
  );
  const isBehindBalancer = unrelayedLinks.every(
    ({ address, status }) =>
      status !== null && address !== status.address && mayBeBalancer(address, status),
  );
  if (localNodes.length > 0 || !isBehindBalancer) return null;
  return unrelayedLinks.find(({ linkState }) => linkState === "live") ?? unrelayedLinks[0] ?? null;
}

/**
 * Adjusts a connection failure to what it actually proves about the node. Behind a balancer, a
 * failure never proves that the node is down. The verdict `turnedAway` stays as it is, because it
 * means that a node responded and rejected the connection.
 */
export function adjustProblemForBalancer(
  state: ClusterState,
  link: NodeLink,
  problem: LinkProblem,
): LinkProblem {
  const balancer = balancerLink(state);
  if (balancer === null || link.nodeId === null || problem.verdict === "turnedAway") return problem;
  const { address, linkState, status, nodeId } = balancer;
  if (link === balancer) {
    return problem.verdict === "connecting"
      ? problem
      : { verdict: "unreachable", text: `${address}: ${problem.text}` };
  }
  return linkState === "live" && status !== null && nodeId !== link.nodeId
    ? { verdict: "unreachable", text: describeRelayFailure(status, link.nodeId) }
    : { verdict: "connecting", text: `no reply through ${address}` };
}
