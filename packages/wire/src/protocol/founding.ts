import { asIdentifier } from "./codec/checks.ts";
import * as t from "./codec/schema.ts";
import { ADDRESS_MAPS, type Founder, FOUNDER_MAPS, REPLACES_MAX } from "./log-entry.ts";
import { needsOperatorBeside } from "./older-texts.ts";

/** Capability of a node that supports Found and Join. */
export const FOUNDING_CAPABILITY = "founding";

/** Capability of a node that can create a cluster from a backup: it supports Upload. */
export const RESTORE_CAPABILITY = "restore";

/** Everything besides the founders that decides the first state of a restored cluster. */
export interface RestorePlan extends t.Of<typeof RESTORE> {}
const RESTORE = t.map("restore", {
  /** The SHA-256 in the backup's trailer, in hexadecimal. */
  backupId: t.identifier,
  /** The size of the backup file. */
  sizeBytes: t.integer,
  /** The store's first revision, above every revision of the lineage that was saved. */
  revision: t.integer,
  /** The lineages that the new one replaces, newest first. */
  replaces: t.where(
    t.list(t.identifier),
    `a list of at most ${REPLACES_MAX} origins`,
    ({ length }) => length <= REPLACES_MAX,
  ),
  /** The founders' addresses, which a node's `initial-cluster` need not list. */
  addresses: ADDRESS_MAPS,
  /** Users may log in with certificates that were issued from then until the restore. */
  unrecordedSinceMs: t.optional(t.integer),
});

/**
 * A blank node's promise to create a cluster whose founders (initial members) have exactly these
 * data directories.
 */
export interface Reservation extends t.ObjectOf<typeof RESERVATION> {}
export const RESERVATION = {
  /** A reservation is superseded only by one with a higher ballot. */
  ballot: t.integer,
  /** Sorted by id. */
  founders: FOUNDER_MAPS,
  /** Absent for an empty cluster. */
  restore: t.optional<RestorePlan | undefined>(RESTORE, null),
};

/**
 * What a blank node waits for.
 *
 * - `init`: it knows of no cluster.
 * - `quorum`: the cluster exists, but has no leader that this node can reach.
 * - `admission`: the leader has not added it yet.
 */
export type WaitingReason = "init" | "quorum" | "admission";

/** A reason from a later release must not look like readiness for `init`. */
function asReason(value: unknown, field: string): WaitingReason {
  const reason = asIdentifier(value, field);
  return reason === "init" || reason === "quorum" ? reason : "admission";
}

/** The state of a node that has no data, and is not a member. */
export interface WaitingStatus extends t.Of<typeof WAITING_STATUS> {}
export const WAITING_STATUS = t.map("waiting status", {
  reason: t.custom("word", asReason),
  /** Why it waits, and the next step. Completes a sentence that starts with its name. */
  text: t.text,
  /** Its configured name, without the suffix under which it would join. */
  name: t.identifier,
  /** Its `initial-cluster`, sorted by id. */
  initialCluster: ADDRESS_MAPS,
  /** The latest reservation that it has accepted, or null. */
  reservation: t.nullable<Reservation>(t.map("reservation", RESERVATION)),
  /** With `admission`: the leader will not add it until an operator acts. Absent means false. */
  needsOperator: needsOperatorBeside("text"),
  /** Present if it is a survivor that `quorate recover` has sealed. It then keeps its old data aside. */
  isSealed: t.laxFlag,
  /** Present if it supports {@link RestorePlan.unrecordedSinceMs}. */
  acceptsUnrecorded: t.laxFlag,
  /** Present if its process has a memory limit. It refuses a backup that would not fit. */
  memoryLimitBytes: t.optional(t.integer),
});

/** Whether both sorted lists name the same data directories. */
export function sameFounders(a: readonly Founder[], b: readonly Founder[]): boolean {
  return (
    a.length === b.length &&
    a.every(({ id, incarnation }, at) => id === b[at]?.id && incarnation === b[at].incarnation)
  );
}
