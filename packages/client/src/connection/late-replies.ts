import type { CallRequest } from "./call-request.ts";
import type { CurrentAttempt } from "./current-attempt.ts";
import type { KnownNodes } from "./known-nodes.ts";

/**
 * Lets the success of an attempt still reach `done` after its call has moved on to another.
 * Returns false if the request does not ask for that, or was never sent.
 */
export function awaitLateReply<Result>(
  nodes: KnownNodes,
  request: CallRequest<Result>,
  attempt: CurrentAttempt,
  done: (result: Result) => void,
): boolean {
  const extractResult = request.lateResultExtractor?.();
  if (extractResult === undefined || attempt.request?.sent !== true) return false;
  const wasLeader = nodes.leaderEndpoint === attempt.endpoint && !nodes.isForwarding;
  attempt.owner = {
    onConnectionFailed: () => undefined,
    onReply: (endpoint, reply) => {
      const result = extractResult(reply);
      if (result === null) return;
      // It was only slow, and a search would cost the next request as long again.
      if (wasLeader && nodes.leaderEndpoint === null) nodes.followLeaderHint(null, endpoint);
      done(result);
    },
  };
  return true;
}
