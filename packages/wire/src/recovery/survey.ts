import type { NodeCaller } from "../founding/ask-node.ts";
import { askNode } from "../founding/ask-node.ts";
import { ConnectionError } from "../net/connection-error.ts";
import type { ErrorReply } from "../protocol/requests/error-reply.ts";
import type { RecoverRequest } from "../protocol/requests/founding.ts";
import type { ClusterId } from "../protocol/ids.ts";
import type { RecoveryPlan, SurvivorState } from "../protocol/recovery.ts";
import { RecoveryError } from "./recovery-error.ts";

/**
 * A node that has data and replied to `quorate recover`, which rebuilds a cluster that has lost its
 * quorum. The node either still runs as a member, or has already left its cluster to take part in a
 * recovery.
 */
export interface ReachedNode extends SurvivorState {
  readonly clusterId: ClusterId;
  /** The address at which it replied. */
  readonly via: string;
}

/** The result of querying every known node once. */
export interface Survey {
  readonly nodes: readonly ReachedNode[];
  /** By address: the reason why no node with data was found there. */
  readonly failures: ReadonlyMap<string, string>;
}

/**
 * Queries the recovery state of the nodes at `endpoints`, and of every member that those nodes
 * list.
 * @throws RecoveryError `denied` or `mismatch`.
 */
export async function surveyNodes(
  caller: NodeCaller,
  endpoints: readonly string[],
): Promise<Survey> {
  const nodes = new Map<string, ReachedNode>();
  const failures = new Map<string, string>();
  const visited = new Set<string>();
  const visit = async (address: string, nodeCaller: NodeCaller): Promise<void> => {
    if (address === "" || visited.has(address)) return;
    visited.add(address);
    const node = await sendRecoverStep(nodeCaller, address, "inspect");
    if (typeof node === "string") {
      failures.set(address, node);
      return;
    }
    // A node may reply at several addresses, so replies are keyed by `incarnation`, the id of the
    // node's data directory. Prefer the reply from the node's own address. Any other address may be
    // a load balancer, which could route the next connection to another node.
    const { incarnation, members } = node.log;
    if (!nodes.has(incarnation) || address === node.log.address) nodes.set(incarnation, node);
    // Require this cluster's id, because another cluster may have taken over a lost member's
    // address.
    const clusterCaller = { ...caller, hello: { ...caller.hello, clusterId: node.clusterId } };
    await Promise.all([node.log, ...members].map((member) => visit(member.address, clusterCaller)));
  };
  await Promise.all(endpoints.map((address) => visit(address, caller)));
  const sorted = [...nodes.values()].sort((a, b) => (a.log.name < b.log.name ? -1 : 1));
  return { nodes: sorted, failures };
}

/**
 * Sends one recovery step to one node. Returns the node's state, or a message that explains why
 * there is none.
 *
 * @throws RecoveryError `denied`, `mismatch` or `refused`.
 */
export async function sendRecoverStep(
  caller: NodeCaller,
  address: string,
  step: RecoverRequest["step"],
  plan: RecoveryPlan | null = null,
): Promise<ReachedNode | string> {
  const answer = await askNode(caller, address, { type: "Recover", requestId: 1, step, plan });
  if (answer instanceof ConnectionError) return describeTransientFailure(address, answer);
  const { hello, reply } = answer;
  if (reply.type === "ErrorReply") return describeTransientFailure(address, reply);
  if (reply.state === null) return `${address}: the node there has no data`;
  return { ...reply.state, clusterId: hello.clusterId ?? "", via: address };
}

/**
 * Returns a description of a failure that may be transient. Any other failure is thrown, because a
 * node that rejects the request is alive, and must not be counted as lost.
 * @throws RecoveryError if the failure is not transient.
 */
export function describeTransientFailure(
  address: string,
  failure: ErrorReply | ConnectionError,
): string {
  const deniedError = (text: string): RecoveryError =>
    new RecoveryError("denied", `${address} refuses this command`, [text], failure);
  if (failure instanceof ConnectionError) {
    const { kind, message, refusal } = failure;
    const isOtherCluster = refusal?.code === "wrongCluster" || refusal?.code === "otherHistory";
    if (kind === "helloRefused" && !isOtherCluster && refusal?.code !== "tooManyConnections") {
      throw deniedError(message);
    }
    return message;
  }
  const { code, message } = failure;
  if (code === "stopping") return `${address}: ${message}`;
  if (code === "conflict" || code === "invalid") {
    throw new RecoveryError("refused", message, [], failure);
  }
  throw deniedError(`${address}: ${message}`);
}
