import { hashComparisonKey, hashVersionOf, type NodeStatus } from "@quorate/wire";

/**
 * How a node's state compares with that of the other members.
 * - `sound`: there is no sign of divergence.
 * - `outvoted`: a majority has a different state.
 * - `disputed`: it differs from another member's state, and no majority shows which is right.
 */
export type StateAgreement = "sound" | "disputed" | "outvoted";

/**
 * Decides whether a node's state has diverged, given the statuses of all nodes that replied. A
 * follower raises a divergence alarm when its state differs from the leader's. That alarm alone
 * proves nothing: if the leader is the one that diverged, the correct nodes raise it.
 */
export function compareStateWithMajority(
  node: NodeStatus,
  statuses: readonly NodeStatus[],
): StateAgreement {
  // One node may have answered at several endpoints.
  const peers = node.members
    .flatMap(({ id }) => statuses.find(({ nodeId }) => nodeId === id) ?? [])
    .filter((other) => hashVersionOf(other) === hashVersionOf(node));
  const hasMajority = (one: NodeStatus): boolean =>
    peers.filter((other) => !differ(one, other)).length > node.members.length / 2;
  if (hasMajority(node)) {
    // A node with an alarm is sound only if a majority has the same hashes. Equal alarms are not
    // enough: two followers that both differ from the leader may also differ from each other.
    const peersWithSameHashes = peers.filter(
      (other) => isComparable(node, other) && !differ(node, other),
    );
    return !hasAlarm(node) || peersWithSameHashes.length > node.members.length / 2
      ? "sound"
      : "disputed";
  }
  const differing = peers.filter((other) => differ(node, other));
  if (differing.some(hasMajority)) return "outvoted";
  return differing.length > 0 || hasAlarm(node) ? "disputed" : "sound";
}

/**
 * Whether two nodes' states differ. Prefers their hashes to their divergence alarms: an idle
 * cluster runs no divergence checks, so its alarms may be out of date, but its hashes are
 * comparable.
 */
function differ(a: NodeStatus, b: NodeStatus): boolean {
  if (isComparable(a, b)) {
    return a.stateHash !== b.stateHash || a.applicationHash !== b.applicationHash;
  }
  return (a.differsFrom ?? null) !== (b.differsFrom ?? null);
}

function isComparable(a: NodeStatus, b: NodeStatus): boolean {
  const key = hashComparisonKey(a);
  return key !== null && key === hashComparisonKey(b);
}

function hasAlarm({ differsFrom, members }: NodeStatus): boolean {
  return members.some(({ id }) => id === differsFrom);
}
