import type { Founder, Reservation } from "@quorate/wire";
import type { SurveyedNode } from "@quorate/wire/founding";
import { originOf } from "@quorate/wire/founding";
import { majorityOf } from "../raft/index.ts";

/**
 * Each additional reservation needs another wiped disk, or another backup, during one unfinished
 * `init`.
 */
const RESERVATIONS_MAX = 16;

export function isSameReservation(
  accepted: Reservation | undefined,
  requested: Reservation,
): boolean {
  return accepted?.ballot === requested.ballot && originOf(accepted) === originOf(requested);
}

/**
 * Why a node with the reservations `accepted` (newest first) cannot accept `requested`, or null if
 * it can.
 */
export function checkReservation(
  accepted: readonly Reservation[],
  requested: Reservation,
): string | null {
  const [latest] = accepted;
  if (latest === undefined || isSameReservation(latest, requested)) return null;
  if (latest.restore !== undefined && requested.restore === undefined) {
    return "is reserved for a restore: finish it with quorate init --from FILE";
  }
  if (requested.ballot <= latest.ballot) return "is reserved by a later quorate init";
  for (const { founders } of accepted) {
    const lost = founders.filter((founder) => !includes(requested.founders, founder));
    // These founders were a quorum, and may have served clients without this node.
    if (lost.length < majorityOf(founders.length)) continue;
    return (
      `was reserved for a cluster with ${lost.map(({ id }) => id).join(" and ")}, which may have run ` +
      "before their disks were lost; to start over without its data, empty this node's data directory too"
    );
  }
  return null;
}

export function withReservation(
  accepted: readonly Reservation[],
  requested: Reservation,
): Reservation[] {
  const { ballot, founders, restore } = requested;
  const others = accepted.filter((one) => originOf(one) !== originOf(requested));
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
  accepted: readonly Reservation[],
  members: readonly SurveyedNode[],
): Reservation | null {
  const [latest] = accepted;
  const followed = accepted.find((plan) =>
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
