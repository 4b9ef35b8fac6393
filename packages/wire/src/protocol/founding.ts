import type { NodeId, OriginId } from "./ids.ts";
import type { Founder, MemberAddress } from "./log-entry.ts";

/** Capability of a node that supports Found and Join. */
export const FOUNDING_CAPABILITY = "founding";

/** Capability of a node that can found a cluster from a backup: it supports Upload. */
export const RESTORE_CAPABILITY = "restore";

/** Everything besides the founders that decides the first state of a restored cluster. */
export interface RestorePlan {
  /** The SHA-256 in the backup's trailer. */
  readonly backupId: string;
  readonly sizeBytes: number;
  /** The store's first revision, above every revision of the lineage that was saved. */
  readonly revision: number;
  /** The lineages that the new one replaces, newest first. */
  readonly replaces: readonly OriginId[];
  /** The founders' addresses, which a node's `initial-cluster` need not list. */
  readonly addresses: readonly MemberAddress[];
  /** Users may log in with certificates that were issued from then until the restore. */
  readonly unrecordedSinceMs?: number;
}

/** A blank node's promise to found a cluster with exactly these data directories. */
export interface Reservation {
  /** A reservation is superseded only by one with a higher ballot. */
  readonly ballot: number;
  /** Sorted by id. */
  readonly founders: readonly Founder[];
  /** Absent for an empty cluster. */
  readonly restore?: RestorePlan | undefined;
}

/**
 * What a blank node waits for.
 *
 * - `init`: it knows of no cluster.
 * - `quorum`: the cluster exists, but has no leader that this node can reach.
 * - `admission`: the leader has not added it yet.
 */
export type WaitingReason = "init" | "quorum" | "admission";

/** The state of a node that has no data, and is not a member. */
export interface WaitingStatus {
  readonly reason: WaitingReason;
  /** Why it waits, and the next step. Completes a sentence that starts with its name. */
  readonly text: string;
  /** With `admission`: the leader will not add it until an operator acts. Absent means false. */
  readonly needsOperator?: boolean;
  /** Its configured name, without the suffix under which it would join. */
  readonly name: NodeId;
  /** Its `initial-cluster`, sorted by id. */
  readonly initialCluster: readonly MemberAddress[];
  /** The latest reservation that it has accepted, or null. */
  readonly reservation: Reservation | null;
  /** Present if it is a survivor that `quorate recover` has sealed. It then keeps its old data aside. */
  readonly isSealed?: true;
  /** Present if it supports {@link RestorePlan.unrecordedSinceMs}. */
  readonly acceptsUnrecorded?: true;
  /** Present if its process has a memory limit. It refuses a backup that would not fit. */
  readonly memoryLimitBytes?: number;
}

/** Whether both sorted lists name the same data directories. */
export function sameFounders(a: readonly Founder[], b: readonly Founder[]): boolean {
  return (
    a.length === b.length &&
    a.every(({ id, incarnation }, at) => id === b[at]?.id && incarnation === b[at].incarnation)
  );
}
