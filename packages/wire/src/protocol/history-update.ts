import type { OriginId } from "./ids.ts";

/** Nodes keep this many of the latest epochs, which fit in a hello. */
export const EPOCHS_MAX = 128;

/**
 * One leader's part of a lineage. Each leader begins one with a log entry that holds a random id. A
 * cluster that is restored from a backup reuses terms, indexes and revisions, but never an epoch id.
 */
export interface Epoch {
  /** The epoch's position in its lineage, starting at 1. */
  readonly number: number;
  readonly id: number;
  /** The store's revision when the epoch began. */
  readonly revision: number;
}

/** The number of the latest epoch, or 0 if there is none. */
export function lastNumberOf(epochs: readonly Epoch[] | undefined): number {
  return epochs?.[epochs.length - 1]?.number ?? 0;
}

/**
 * Sent to a client with `HISTORY_CAPABILITY` when the origin or the epochs of the node's hello are out of
 * date, before any reply that depends on the change.
 */
export interface HistoryUpdate {
  readonly type: "HistoryUpdate";
  readonly origin: OriginId | null;
  /** Consecutive, oldest first. */
  readonly epochs: readonly Epoch[];
  /** As in the hello. */
  readonly replaces?: readonly OriginId[];
}
