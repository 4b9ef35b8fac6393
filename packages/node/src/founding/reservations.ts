import type { Founder, Reservation } from "@quorate/wire";
import type { SurveyedNode } from "@quorate/wire/founding";
import { originOf } from "@quorate/wire/founding";
import { majorityOf } from "../raft/index.ts";

/**
 * `quorate init` bootstraps a cluster in two phases. First it asks each initial member (a
 * "founder") to promise to join the planned cluster. That promise is a reservation. Then the
 * members create the cluster. As in Paxos, a reservation with a higher `ballot` supersedes earlier
 * ones. The planned cluster's unique id is called its origin, and `originOf` computes it from the
 * reservation.
 *
 * A node has several reservations only if the plan changed during an unfinished `init`: an initial
 * member's disk was wiped, or another backup was chosen to restore. A node keeps at most this many.
 */
const RESERVATIONS_MAX = 16;

export function isSameReservation(
  accepted: Reservation | undefined,
  requested: Reservation,
): boolean {
  return accepted?.ballot === requested.ballot && originOf(accepted) === originOf(requested);
}

/**
 * Returns the reason to refuse the `requested` reservation, or null if the node can accept it.
 * `accepted` lists the node's existing reservations, newest first.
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
    // Refuse if the new reservation leaves out a majority of an earlier reservation's initial
    // members. That majority may have bootstrapped the earlier cluster, and served clients without
    // this node.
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
 * Finds a reservation whose cluster has already been bootstrapped by one of `members`. Null if
 * there is none.
 *
 * Normally only the latest reservation counts. But suppose that it lists n2 as an initial member,
 * and n2 has already bootstrapped the cluster of an older reservation. Initial members must start
 * without data, so n2 can never fulfil the latest reservation. This node can then safely join the
 * older reservation's cluster.
 */
export function findBootstrappedReservation(
  accepted: readonly Reservation[],
  members: readonly SurveyedNode[],
): Reservation | null {
  const [latest] = accepted;
  const bootstrappedReservation = accepted.find((reservation) =>
    members.some(
      ({ hello, status: { nodeId: id, incarnation } }) =>
        hello.origin === originOf(reservation) &&
        (reservation === latest || includesFounder(latest?.founders ?? [], { id, incarnation })),
    ),
  );
  return bootstrappedReservation ?? null;
}

/**
 * Whether the given node is among the initial members `founders`. Both its name and its
 * `incarnation`, the id of its data directory, must match. So a node whose disk was wiped no longer
 * counts.
 */
export function includesFounder(
  founders: readonly Founder[],
  { id, incarnation }: Founder,
): boolean {
  return founders.some((founder) => founder.id === id && founder.incarnation === incarnation);
}
