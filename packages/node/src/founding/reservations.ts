import { createHash } from "node:crypto";
import type { Founder, OriginId, Reservation } from "@quorate/wire";
import { sameFounders } from "@quorate/wire";
import type { SurveyedNode } from "@quorate/wire/founding";
import { majorityOf } from "../raft/index.ts";

/** Each further one takes another wiped disk during one unfinished `init`. */
const RESERVATIONS_MAX = 16;

/** The origin follows from the founders, so racing calls of `init` create the same history. */
export function originOf(founders: readonly Founder[]): OriginId {
  const text = founders.map(({ id, incarnation }) => `${id}=${incarnation}`).join(",");
  return createHash("sha256").update(text).digest("hex").slice(0, 32);
}

export function isSameReservation(held: Reservation | undefined, asked: Reservation): boolean {
  return held?.ballot === asked.ballot && sameFounders(held.founders, asked.founders);
}

/** Why a node that has accepted `held` (newest first) cannot accept `asked`, or null if it can. */
export function refuseReservation(held: readonly Reservation[], asked: Reservation): string | null {
  const [latest] = held;
  if (latest === undefined || isSameReservation(latest, asked)) return null;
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
  const others = held.filter(({ founders }) => !sameFounders(founders, asked.founders));
  return [{ ballot: asked.ballot, founders: asked.founders }, ...others].slice(0, RESERVATIONS_MAX);
}

/**
 * The founders of a cluster that this node promised to found, and that one of `members` has already
 * created; otherwise null. An earlier promise counts only if the latest can never be completed,
 * because it needs that member's directory to be blank.
 */
export function foundersToFollow(
  held: readonly Reservation[],
  members: readonly SurveyedNode[],
): readonly Founder[] | null {
  const latest = held[0]?.founders ?? [];
  const followed = held.find(({ founders }) =>
    members.some(
      ({ hello, status: { nodeId: id, incarnation } }) =>
        hello.origin === originOf(founders) &&
        (founders === latest || includes(latest, { id, incarnation })),
    ),
  );
  return followed?.founders ?? null;
}

export function includes(founders: readonly Founder[], { id, incarnation }: Founder): boolean {
  return founders.some((founder) => founder.id === id && founder.incarnation === incarnation);
}
