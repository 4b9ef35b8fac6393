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
 * follower raises a divergence alarm (`differsFrom` in its status) when its state differs from the
 * leader's. An alarm does not show which of the two is wrong: if the leader has diverged, the
 * healthy followers raise it.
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
    // A node with an alarm counts as correct only if a majority has the same hashes. It is not
    // enough that a majority has the same alarm: two followers that both differ from the leader may
    // also differ from each other.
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
 * Whether two nodes' states differ. Compares their hashes if possible, and otherwise their
 * divergence alarms. Hashes come first because an idle cluster runs no divergence checks, so the
 * alarms may be out of date.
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
