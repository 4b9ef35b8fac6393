import type { Founder, Reservation } from "@quorate/wire";
import type { SurveyedNode } from "@quorate/wire/founding";
import { originOf } from "@quorate/wire/founding";
import { majorityOf } from "../raft/index.ts";

/** Each further one takes another wiped disk, or another backup, during one unfinished `init`. */
const RESERVATIONS_MAX = 16;

export function isSameReservation(held: Reservation | undefined, asked: Reservation): boolean {
  return held?.ballot === asked.ballot && originOf(held) === originOf(asked);
}

/** Why a node that has accepted `held` (newest first) cannot accept `asked`, or null if it can. */
export function refuseReservation(held: readonly Reservation[], asked: Reservation): string | null {
  const [latest] = held;
  if (latest === undefined || isSameReservation(latest, asked)) return null;
  if (latest.restore !== undefined && asked.restore === undefined) {
    return "is reserved for a restore: finish it with quorate init --from FILE";
  }
  if (asked.ballot <= latest.ballot) return "is reserved by a later quorate init";
  for (const { founders } of held) {
    const lost = founders.filter((founder) => !includes(asked.founders, founder));
    // These founders were a quorum, and may have served clients without this node.
    if (lost.length < majorityOf(founders.length)) continue;
    return (
      `was reserved for a cluster with ${lost.map(({ id }) => id).join(" and ")}, which may have run ` +
      "before their disks were lost; to start over without its data, empty this node's data directory too"
    );
  }
  return null;
}

export function withReservation(held: readonly Reservation[], asked: Reservation): Reservation[] {
  const { ballot, founders, restore } = asked;
  const others = held.filter((one) => originOf(one) !== originOf(asked));
  return [{ ballot, founders, ...(restore === undefined ? {} : { restore }) }, ...others].slice(
    0,
    RESERVATIONS_MAX,
  );
}

/**
 * The plan of a cluster that this node promised to found, and that one of `members` has already
 * created; otherwise null. An earlier promise counts only if the latest can never be completed,
 * because it needs that member's directory to be blank.
 */
export function planToFollow(
  held: readonly Reservation[],
  members: readonly SurveyedNode[],
): Reservation | null {
  const [latest] = held;
  const followed = held.find((plan) =>
    members.some(
      ({ hello, status: { nodeId: id, incarnation } }) =>
        hello.origin === originOf(plan) &&
        (plan === latest || includes(latest?.founders ?? [], { id, incarnation })),
    ),
  );
  return followed ?? null;
}

export function includes(founders: readonly Founder[], { id, incarnation }: Founder): boolean {
  return founders.some((founder) => founder.id === id && founder.incarnation === incarnation);
}
