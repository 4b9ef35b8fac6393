import type { MemberStatus, NodeId } from "@quorate/wire";

import { type LinkCut, partitionSides } from "./link-cuts.ts";

/**
 * Limits the exponential search in {@link tolerableFailures}, which tries every combination of lost
 * nodes when the network is partially partitioned. With more voters than this, the search is
 * skipped, and the cluster is assumed to tolerate no loss.
 */
const SEARCH_VOTERS_MAX = 13;

/**
 * The groups that each need a majority: the voters and, during a membership change, the old voters
 * (Raft §6).
 */
export function votingGroups(members: readonly MemberStatus[]): NodeId[][] {
  const idsOf = (isIncluded: (member: MemberStatus) => boolean): NodeId[] =>
    members.filter(isIncluded).map(({ id }) => id);
  const voters = idsOf(({ role }) => role === "voter");
  const oldVoters = idsOf(({ voter, incoming }) => voter && incoming !== true);
  return oldVoters.join() === voters.join() || oldVoters.length === 0
    ? [voters]
    : [voters, oldVoters];
}

/**
 * How many of the `available` nodes can fail, in the worst case, without losing the quorum. There
 * is a quorum if some node has links to a majority of each voting group. A negative result means
 * that the quorum is already lost: for example, -2 means that it is two nodes short.
 */
export function tolerableFailures(
  groups: readonly (readonly NodeId[])[],
  available: readonly NodeId[],
  cutLinks: readonly LinkCut[] = [],
): number {
  const quorumMargin = (ids: readonly NodeId[]): number =>
    Math.min(
      ...groups.map(
        (group) => group.filter((id) => ids.includes(id)).length - Math.floor(group.length / 2) - 1,
      ),
    );
  const areLinked = (a: NodeId, b: NodeId): boolean =>
    !cutLinks.some(({ from, to }) => (from === a && to === b) || (from === b && to === a));
  const bestLeaderQuorumMargin = (ids: readonly NodeId[]): number =>
    Math.max(
      quorumMargin([]),
      ...ids.map((leaderCandidate) =>
        quorumMargin(ids.filter((id) => areLinked(leaderCandidate, id))),
      ),
    );
  const voters = available.filter((id) => groups.some((group) => group.includes(id)));
  if (cutLinks.length === 0) return quorumMargin(voters);
  const isEachSideFullyConnected = partitionSides(voters, cutLinks).every((side) =>
    side.every((a) => side.every((b) => areLinked(a, b))),
  );
  if (isEachSideFullyConnected) return bestLeaderQuorumMargin(voters);
  if (voters.length > SEARCH_VOTERS_MAX) return Math.min(0, bestLeaderQuorumMargin(voters));
  // In a partial partition it matters which node is lost: it may be the only one linked to the
  // others.
  const memo = new Map<string, number>();
  const searchTolerableFailures = (ids: readonly NodeId[]): number => {
    let losses = memo.get(ids.join()) ?? bestLeaderQuorumMargin(ids);
    if (losses >= 0 && !memo.has(ids.join())) {
      losses =
        1 +
        Math.max(
          -1,
          Math.min(...ids.map((_, at) => searchTolerableFailures(ids.toSpliced(at, 1)))),
        );
    }
    memo.set(ids.join(), losses);
    return losses;
  };
  return searchTolerableFailures(voters);
}
