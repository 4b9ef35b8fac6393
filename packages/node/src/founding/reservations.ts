import type { Founder, Reservation } from "@quorate/wire";
import type { SurveyedNode } from "@quorate/wire/founding";
import { originOf } from "@quorate/wire/founding";
import { majorityOf } from "../raft/index.ts";

/**
 * The most reservations that a node keeps.
 * A reservation is a node's promise to `quorate init` to create a cluster with a given set of
 * initial members, called founders. `originOf` gives the id of that cluster. As in Paxos, a
 * reservation with a higher `ballot` supersedes earlier ones.
 * A node has several reservations only if the plan changed during an unfinished `init`: a founder's
 * disk was wiped, or another backup was chosen.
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
    const droppedFounders = founders.filter(
      (founder) => !includesFounder(requested.founders, founder),
    );
    // Refuse if the new reservation drops a majority of an earlier reservation's founders: they may
    // have formed that cluster, and served clients without this node.
    if (droppedFounders.length < majorityOf(founders.length)) continue;
    return (
      `was reserved for a cluster with ${droppedFounders.map(({ id }) => id).join(" and ")}, which may have run ` +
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
  const otherReservations = accepted.filter(
    (reservation) => originOf(reservation) !== originOf(requested),
  );
  return [
    { ballot, founders, ...(restore === undefined ? {} : { restore }) },
    ...otherReservations,
  ].slice(0, RESERVATIONS_MAX);
}

/**
 * Finds a reservation whose cluster has already been created by one of `members`. Null if there is
 * none.
 * Normally only the latest reservation counts. The exception: say that the latest reservation lists
 * n2 as a founder, but n2 has already created the cluster of an older reservation. Founders must
 * start without data, so n2 can never take part in the latest reservation. It is then safe to
 * follow the older reservation.
 */
export function findStartedReservation(
  accepted: readonly Reservation[],
  members: readonly SurveyedNode[],
): Reservation | null {
  const [latest] = accepted;
  const startedReservation = accepted.find((reservation) =>
    members.some(
      ({ hello, status: { nodeId: id, incarnation } }) =>
        hello.origin === originOf(reservation) &&
        (reservation === latest || includesFounder(latest?.founders ?? [], { id, incarnation })),
    ),
  );
  return startedReservation ?? null;
}

/** Whether `founders` lists this node with the same data directory, whose id is `incarnation`. */
export function includesFounder(
  founders: readonly Founder[],
  { id, incarnation }: Founder,
): boolean {
  return founders.some((founder) => founder.id === id && founder.incarnation === incarnation);
}
