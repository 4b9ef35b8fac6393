import type { NodeCaller } from "../founding/ask-node.ts";
import { askNode, OlderNodeError } from "../founding/ask-node.ts";
import { ConnectionError } from "../net/connection-error.ts";
import type { ErrorReply } from "../protocol/requests/error-reply.ts";
import type { RecoverRequest } from "../protocol/requests/founding.ts";
import type { ClusterId } from "../protocol/ids.ts";
import type { RecoveryPlan, SurvivorState } from "../protocol/recovery.ts";
import { RecoveryError } from "./recovery-error.ts";

/** A node that has data, running or sealed. */
export interface ReachedNode extends SurvivorState {
  readonly clusterId: ClusterId;
  /** The address at which it replied. */
  readonly via: string;
}

/** What the nodes said in one round. */
export interface Survey {
  readonly nodes: readonly ReachedNode[];
  /** Why there is no data at the other addresses. */
  readonly silent: ReadonlyMap<string, string>;
}

/**
 * Asks the endpoints, and every member that any of them names.
 *
 * @throws RecoveryError `denied` or `mismatch`.
 */
export async function surveyNodes(
  caller: NodeCaller,
  endpoints: readonly string[],
): Promise<Survey> {
  const nodes = new Map<string, ReachedNode>();
  const silent = new Map<string, string>();
  const asked = new Set<string>();
  const ask = async (address: string, as: NodeCaller): Promise<void> => {
    if (address === "" || asked.has(address)) return;
    asked.add(address);
    const node = await takeStep(as, address, "inspect");
    if (typeof node === "string") {
      silent.set(address, node);
      return;
    }
    // An endpoint may be a load balancer, behind which the next connection reaches another node.
    const { incarnation, members } = node.log;
    if (!nodes.has(incarnation) || address === node.log.address) nodes.set(incarnation, node);
    // Another cluster may have taken over a lost member's address.
    const own = { ...caller, hello: { ...caller.hello, clusterId: node.clusterId } };
    await Promise.all([node.log, ...members].map((member) => ask(member.address, own)));
  };
  await Promise.all(endpoints.map((address) => ask(address, caller)));
  const sorted = [...nodes.values()].sort((a, b) => (a.log.name < b.log.name ? -1 : 1));
  return { nodes: sorted, silent };
}

/**
 * Sends one step to one node. Returns its state, or why it has none to report.
 *
 * @throws RecoveryError `denied`, `mismatch` or `refused`.
 */
export async function takeStep(
  caller: NodeCaller,
  address: string,
  step: RecoverRequest["step"],
  plan: RecoveryPlan | null = null,
): Promise<ReachedNode | string> {
  const answer = await askNode(caller, address, { type: "Recover", requestId: 1, step, plan });
  if (answer instanceof ConnectionError) return passingFailure(address, answer);
  const { hello, reply } = answer;
  if (reply.type === "ErrorReply") return passingFailure(address, reply);
  if (reply.state === null) return `${address}: the node there has no data`;
  return { ...reply.state, clusterId: hello.clusterId ?? "", via: address };
}

/**
 * Describes a failure that may pass. A node that answers, but refuses, must never count as lost.
 *
 * @throws RecoveryError for all others.
 */
export function passingFailure(address: string, failure: ErrorReply | ConnectionError): string {
  const denied = (text: string): RecoveryError =>
    new RecoveryError("denied", `${address} refuses this command`, [text], failure);
  if (failure instanceof ConnectionError) {
    const { kind, message, refusal } = failure;
    if (failure instanceof OlderNodeError) {
      throw new RecoveryError("mismatch", `${address} cannot take part in a recovery`, [message]);
    }
    const isElsewhere = refusal?.code === "wrongCluster" || refusal?.code === "otherHistory";
    if (kind === "helloRefused" && !isElsewhere && refusal?.code !== "tooManyConnections") {
      throw denied(message);
    }
    return message;
  }
  const { code, message } = failure;
  if (code === "stopping") return `${address}: ${message}`;
  if (code === "conflict" || code === "invalid") {
    throw new RecoveryError("refused", message, [], failure);
  }
  throw denied(`${address}: ${message}`);
}
