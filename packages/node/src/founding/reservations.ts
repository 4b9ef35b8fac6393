import type { Founder, Reservation } from "@quorate/wire";
import type { SurveyedNode } from "@quorate/wire/founding";
import { originOf } from "@quorate/wire/founding";
import { majorityOf } from "../raft/index.ts";

/**
 * A reservation is a node's promise to `quorate init` to create a cluster with a given set of
 * initial members (founders). Few need to be kept: another arises only if a disk is wiped, or
 * another backup is chosen, during an unfinished `init`.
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
    // Refuse if the new plan drops a majority of an earlier plan's founders: they may have formed
    // that cluster, and served clients without this node.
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
 * The reservation whose cluster one of `members` has already created, or null. An older reservation
 * qualifies only if that member is also a founder in the latest one. The latest can then never
 * complete, because it needs that member to have no data.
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
