import { isChangeComplete, type LogIndex, type NodeStatus } from "@quorate/wire";
import type { RequestLimits } from "../arguments/options-argument.ts";
import type { ClientCalls } from "../connection/client-calls.ts";
import type { RequestOptions } from "../connection/client-options.ts";
import { CallScope } from "../store/call-scope.ts";

const POLL_MS = 25;

interface Nodes {
  readonly endpoints: readonly string[];
  status(endpoint: string, options: RequestOptions): Promise<NodeStatus>;
}

/**
 * Waits for C_new to commit. The leader replies as soon as C_old,new commits, but a departing member
 * may be stopped only after C_new (Raft §6). Resolves with false if `limits` or the client end first,
 * because the change has begun, and goes on without the caller.
 */
export async function untilNewMembers(
  calls: ClientCalls,
  nodes: Nodes,
  started: LogIndex,
  limits: RequestLimits,
): Promise<boolean> {
  const poll = async (scope: CallScope, endpoint: string): Promise<true> => {
    for (; ; await scope.sleep(POLL_MS)) {
      const status = await nodes.status(endpoint, { signal: scope.signal }).catch(() => null);
      // Another cluster may have taken the address of a former member.
      if (status === null || calls.context.nodes.link(endpoint).mismatch !== null) continue;
      if (status.configurationIndex < started) continue;
      if (status.retired || isChangeComplete(status)) return true;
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
