import { isChangeComplete, type LogIndex, type NodeId, type NodeStatus } from "@quorate/wire";
import type { RequestLimits } from "../arguments/options-argument.ts";
import type { ClientCalls } from "../connection/client-calls.ts";
import type { RequestOptions } from "../connection/client-options.ts";
import { CallScope } from "../store/call-scope.ts";
import type { OrDefault } from "../arguments/or-default.ts";

const POLL_MS = 25;

interface Nodes {
  readonly endpoints: readonly string[];
  status(endpoint: string, options: OrDefault<RequestOptions>): Promise<NodeStatus>;
}

/**
 * Waits for the final configuration of a joint-consensus change (C_new) to commit. The leader
 * replies as soon as the joint configuration (C_old,new) commits, but a departing member may be
 * stopped only after C_new (Raft §6). `startIndex` is the log index at which the change began.
 * Resolves with true once `departing` has left. Resolves with false if:
 * - it stays a member until the node that replaces it has caught up,
 * - the wait times out or is canceled, or
 * - the client is closed.
 */
export async function waitForNewConfiguration(
  calls: ClientCalls,
  nodes: Nodes,
  { started: startIndex, departing }: { readonly started: LogIndex; readonly departing: NodeId },
  limits: RequestLimits,
): Promise<boolean> {
  const poll = async (scope: CallScope, endpoint: string): Promise<boolean> => {
    for (; ; await scope.sleep(POLL_MS)) {
      const status = await nodes.status(endpoint, { signal: scope.signal }).catch(() => null);
      // Ignore a node of another cluster, which may have taken the address of a former member.
      if (status === null || calls.context.nodes.link(endpoint).mismatch !== null) continue;
      if (status.configurationIndex < startIndex) continue;
      if (status.retired && status.nodeId === departing) return true;
      if (isChangeComplete(status)) return !status.members.some(({ id }) => id === departing);
    }
  };
  try {
    const scope = new CallScope(calls, limits, "the membership change");
    const polls = nodes.endpoints.map((endpoint) => poll(scope, endpoint));
    return await Promise.any(polls).finally(() => scope.cancel());
  } catch {
    return false;
  }
}
