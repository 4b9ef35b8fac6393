import type { NodeId, NodeStatus } from "@quorate/wire";

import type { LinkCut } from "./link-cuts.ts";
import { describeReplay } from "./node-health.ts";

/** Until it has been up this long, a node and its peers may still be connecting to each other. */
const CONNECTED_AFTER_MS = 5000;

/** The voters that, according to `leader`, are not keeping up with its log. */
export function laggingVoters(leader: NodeStatus | null): NodeId[] {
  if (leader === null) return [];
  const isVoter = (id: NodeId): boolean =>
    leader.members.some((member) => member.id === id && member.voter);
  return leader.peers
    .filter(({ id, lagging }) => lagging === true && isVoter(id))
    .map(({ id }) => id);
}

/**
 * The connections that are missing between these nodes. Two followers that cannot reach each other go
 * unnoticed until they have to elect a leader.
 */
export function missingLinks(statuses: readonly NodeStatus[]): LinkCut[] {
  const started = statuses.filter(
    (status) => status.uptimeMs >= CONNECTED_AFTER_MS && describeReplay(status) === null,
  );
  return started.flatMap(({ nodeId: from, peers }) =>
    peers
      .filter(({ id, connected }) => !connected && started.some(({ nodeId }) => nodeId === id))
      .map(({ id: to }) => ({ from, to })),
  );
}
