/* Behind a load balancer, the dashboard sees only what one node can reach. Pure. */
import { describeRelayFailure, mayBeBalancer } from "../cluster/observation/balanced-endpoint.ts";
import type { ClusterState } from "./cluster-state.ts";
import type { LinkProblem, NodeLink } from "./node-link.ts";

/** The link to the load balancer. Null if any member has been reached at its own address. */
export function balancerLink({ links, local }: ClusterState): NodeLink | null {
  const streamed = [...links.values()].filter(
    ({ status, via }) => status !== null && via === undefined,
  );
  const isBalanced = streamed.every(
    ({ address, status }) =>
      status !== null && address !== status.address && mayBeBalancer(address, status),
  );
  if (local.length > 0 || !isBalanced) return null;
  return streamed.find(({ verdict: linkState }) => linkState === "live") ?? streamed[0] ?? null;
}

/**
 * Adjusts a connection failure to what it actually proves about the node. Behind a balancer, a
 * failure never proves that the node is down.
 */
export function knownProblem(
  state: ClusterState,
  link: NodeLink,
  problem: LinkProblem,
): LinkProblem {
  const balancer = balancerLink(state);
  if (balancer === null || link.nodeId === null || problem.verdict === "turnedAway") return problem;
  const { address, verdict: linkState, status, nodeId } = balancer;
  if (link === balancer) {
    return problem.verdict === "connecting"
      ? problem
      : { verdict: "unreachable", text: `${address}: ${problem.text}` };
  }
  return linkState === "live" && status !== null && nodeId !== link.nodeId
    ? { verdict: "unreachable", text: describeRelayFailure(status, link.nodeId) }
    : { verdict: "connecting", text: `no reply through ${address}` };
}
