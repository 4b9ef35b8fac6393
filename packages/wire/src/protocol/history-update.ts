import * as t from "./codec/schema.ts";
import { REPLACES } from "./log-entry.ts";

/** Nodes keep this many of the latest {@link Epoch}s, few enough to fit in a handshake message. */
export const EPOCHS_MAX = 128;

/**
 * The part of a cluster's history under one leader. Each leader begins an epoch with a log entry
 * that holds a random id. A cluster that is restored from a backup reuses terms, indexes and
 * revisions, but never an epoch id, so epochs reveal diverged histories.
 */
export interface Epoch extends t.Of<typeof EPOCH> {}
const EPOCH = t.tuple(
  "epoch",
  {
    /** The epoch's position in the cluster's history, starting at 1. */
    number: t.integer,
    id: t.integer,
    /** The store's revision when the epoch began. */
    revision: t.integer,
  },
  t.PARENT_NAME_ONLY,
);

export const EPOCHS = t.where(
  t.list<Epoch>(EPOCH),
  `a list of at most ${EPOCHS_MAX} consecutive epochs`,
  (epochs) =>
    epochs.length <= EPOCHS_MAX &&
    epochs.every(({ number }, at) => number - at === epochs[0]?.number),
);

/** The number of the latest epoch, or 0 if there is none. */
export function lastNumberOf(epochs: readonly Epoch[] | undefined): number {
  return epochs?.[epochs.length - 1]?.number ?? 0;
}

/**
 * Sent to a client with `HISTORY_CAPABILITY` when the origin (the id of the cluster's history) or
 * the epochs have changed since the handshake. It precedes any reply that depends on the change.
 */
export type HistoryUpdate = t.Of<typeof HISTORY_UPDATE>;
export const HISTORY_UPDATE = t.message("HistoryUpdate", 0x08, {
  origin: t.nullable(t.identifier),
  /** Consecutive, oldest first. */
  epochs: EPOCHS,
  /**
   * The ids of the earlier histories that a restore or recovery has replaced with `origin`, newest
   * first.
   */
  replaces: REPLACES,
});
