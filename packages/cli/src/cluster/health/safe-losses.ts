import type { MemberStatus, NodeId } from "@quorate/wire";

import { type LinkCut, partitionSides } from "./link-cuts.ts";

/**
 * With more voters than this, a partial partition is too costly to search, and no loss counts as
 * safe.
 */
const SEARCH_VOTERS_MAX = 13;

/**
 * The groups that each need a majority: the voters and, during a membership change, the old voters
 * (Raft §6).
 */
export function votingGroups(members: readonly MemberStatus[]): NodeId[][] {
  const idsOf = (counts: (member: MemberStatus) => boolean): NodeId[] =>
    members.filter(counts).map(({ id }) => id);
  const voters = idsOf(({ role }) => role === "voter");
  const old = idsOf(({ voter, incoming }) => voter && incoming !== true);
  return old.join() === voters.join() || old.length === 0 ? [voters] : [voters, old];
}

/**
 * How many of the `available` nodes, chosen arbitrarily, can be lost while some remaining node
 * still has links to a majority of each group. If negative, that many are already missing.
 */
export function safeLosses(
  groups: readonly (readonly NodeId[])[],
  available: readonly NodeId[],
  cuts: readonly LinkCut[] = [],
): number {
  const quorumMargin = (ids: readonly NodeId[]): number =>
    Math.min(
      ...groups.map(
        (group) => group.filter((id) => ids.includes(id)).length - Math.floor(group.length / 2) - 1,
      ),
    );
  const areLinked = (a: NodeId, b: NodeId): boolean =>
    !cuts.some(({ from, to }) => (from === a && to === b) || (from === b && to === a));
  const bestMargin = (ids: readonly NodeId[]): number =>
    Math.max(
      quorumMargin([]),
      ...ids.map((hub) => quorumMargin(ids.filter((id) => areLinked(hub, id)))),
    );
  const voters = available.filter((id) => groups.some((group) => group.includes(id)));
  if (cuts.length === 0) return quorumMargin(voters);
  const isCleanPartition = partitionSides(voters, cuts).every((side) =>
    side.every((a) => side.every((b) => areLinked(a, b))),
  );
  if (isCleanPartition) return bestMargin(voters);
  if (voters.length > SEARCH_VOTERS_MAX) return Math.min(0, bestMargin(voters));
  // In a partial partition it matters which node is lost: it may be the only one linked to the
  // others.
  const memo = new Map<string, number>();
  const tolerableLosses = (ids: readonly NodeId[]): number => {
    let losses = memo.get(ids.join()) ?? bestMargin(ids);
    if (losses >= 0 && !memo.has(ids.join())) {
      losses =
        1 + Math.max(-1, Math.min(...ids.map((_, at) => tolerableLosses(ids.toSpliced(at, 1)))));
    }
    memo.set(ids.join(), losses);
    return losses;
  };
  return tolerableLosses(voters);
}
