import type { MemberStatus, NodeId } from "@quorate/wire";

import { type LineCut, sidesOf } from "./line-cuts.ts";

/** With more voters than this, the losses beside single cut lines are not tried out: none counts as safe. */
const TRIED_VOTERS_MAX = 13;

/** The groups of which each must give a majority: the voters, and during a change the old ones (Raft §6). */
export function votingGroups(members: readonly MemberStatus[]): NodeId[][] {
  const idsOf = (counts: (member: MemberStatus) => boolean): NodeId[] =>
    members.filter(counts).map(({ id }) => id);
  const voters = idsOf(({ role }) => role === "voter");
  const old = idsOf(({ voter, incoming }) => voter && incoming !== true);
  return old.join() === voters.join() || old.length === 0 ? [voters] : [voters, old];
}

/**
 * How many of the nodes `there` may be lost, whichever they are, while one of the rest still has lines to a
 * majority of each group. Negative: so many are missing now.
 */
export function safeLosses(
  groups: readonly (readonly NodeId[])[],
  there: readonly NodeId[],
  cuts: readonly LineCut[] = [],
): number {
  const marginOf = (ids: readonly NodeId[]): number =>
    Math.min(
      ...groups.map(
        (group) => group.filter((id) => ids.includes(id)).length - Math.floor(group.length / 2) - 1,
      ),
    );
  const areLinked = (a: NodeId, b: NodeId): boolean =>
    !cuts.some(({ from, to }) => (from === a && to === b) || (from === b && to === a));
  const bestOf = (ids: readonly NodeId[]): number =>
    Math.max(marginOf([]), ...ids.map((hub) => marginOf(ids.filter((id) => areLinked(hub, id)))));
  const voters = there.filter((id) => groups.some((group) => group.includes(id)));
  if (cuts.length === 0) return marginOf(voters);
  const areSidesWhole = sidesOf(voters, cuts).every((side) =>
    side.every((a) => side.every((b) => areLinked(a, b))),
  );
  if (areSidesWhole) return bestOf(voters);
  if (voters.length > TRIED_VOTERS_MAX) return Math.min(0, bestOf(voters));
  // Where single lines are cut, it matters which node is lost: one may be the only link between the others.
  const known = new Map<string, number>();
  const lossesOf = (ids: readonly NodeId[]): number => {
    let losses = known.get(ids.join()) ?? bestOf(ids);
    if (losses >= 0 && !known.has(ids.join())) {
      losses = 1 + Math.max(-1, Math.min(...ids.map((_, at) => lossesOf(ids.toSpliced(at, 1)))));
    }
    known.set(ids.join(), losses);
    return losses;
  };
  return lossesOf(voters);
}
