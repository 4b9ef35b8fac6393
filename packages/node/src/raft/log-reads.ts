/*
 * Entries that have left the log's tail are read back from disk, for a follower that lags or for
 * the state machine. Only committed entries leave the tail, and those never change. So what a read
 * returns is right after any change of term or role. At worst it is no longer needed.
 */
import type { LogEntry, LogIndex, NodeId } from "@quorate/wire";
import { ENTRY_OBJECT_BYTES } from "./log-outline.ts";
import type { RaftState } from "./raft-state.ts";

/** Evicts the oldest entries from memory, if the tail is over its limit. */
export function limitTail(state: RaftState): void {
  const { log, config, commitIndex, lastApplied, persistence, leader } = state;
  // Clients wait for a leader's unapplied entries, which limits them. The leader looks through them
  // to answer keep-alives early.
  const settledIndex = leader === null ? commitIndex : lastApplied;
  log.limitTail(Math.min(settledIndex, persistence.durableIndex), config.tailMaxBytes ?? Infinity);
}

/** Asks the driver for entries from `fromIndex` on, unless `reader` is still waiting for a read. */
export function requestEntries(
  state: RaftState,
  reader: NodeId | null,
  fromIndex: LogIndex,
  wantedBytes: number,
): void {
  if (state.waitingReaders.includes(reader)) return;
  const { log } = state;
  const maxBytes = Math.min(wantedBytes, readMaxBytes(state));
  const toIndex = log.lastIndexWithin(fromIndex, log.tailIndex - 1, maxBytes, ENTRY_OBJECT_BYTES);
  state.waitingReaders.push(reader);
  state.outbox.logReads.push({ reader, fromIndex, toIndex });
}

/** Reads ahead of the state machine, so that the disk works while entries are applied. */
export function requestEntriesToApply(state: RaftState): void {
  const { log, lastApplied, entriesToApply } = state;
  const fromIndex = lastApplied + entriesToApply.length + 1;
  if (fromIndex >= log.tailIndex) return;
  const heldBytes =
    log.bytesOf(lastApplied + 1, fromIndex - 1) + entriesToApply.length * ENTRY_OBJECT_BYTES;
  if (heldBytes <= readMaxBytes(state) / 2) requestEntries(state, null, fromIndex, Infinity);
}

/** Keeps entries that were read for the state machine, unless a snapshot has overtaken them. */
export function keepEntriesToApply(state: RaftState, entries: readonly LogEntry[]): void {
  if (entries[0]?.index !== state.lastApplied + state.entriesToApply.length + 1) return;
  state.entriesToApply = state.entriesToApply.concat(entries);
}

/** The last index that can be applied without waiting for a read. */
export function lastApplicableIndex(state: RaftState): LogIndex {
  const { log, lastApplied, commitIndex, entriesToApply } = state;
  return lastApplied + 1 < log.tailIndex ? lastApplied + entriesToApply.length : commitIndex;
}

/**
 * A read queues behind a write and its sync. It must bring about as much as a busy leader writes at
 * a time, or its reader would never catch up.
 */
function readMaxBytes({ config }: RaftState): number {
  return (config.tailMaxBytes ?? Infinity) / 2;
}
