import type { LogEntry } from "../log-entry.ts";
import { encodeEntries } from "./entries.ts";

/*
 * A leader sends the same entries to each follower in turn, so the most recently encoded batch is
 * cached. For the other followers, comparing references replaces encoding and checksumming. Entries
 * are immutable, so all nodes in a process can share the cache.
 */
const NO_RECORDS = new Uint8Array(0);
let lastEntries: readonly LogEntry[] = [];
let lastRecords: Uint8Array = NO_RECORDS;

/** Encodes `entries`. The result is shared with later callers: do not modify or keep it. */
export function encodeEntriesCached(entries: readonly LogEntry[]): Uint8Array {
  if (entries.length === 0) return NO_RECORDS; // a heartbeat must not evict the cached encoding
  if (!areSameEntries(entries, lastEntries)) {
    lastRecords = encodeEntries(entries);
    lastEntries = entries.slice();
  }
  return lastRecords;
}

function areSameEntries(a: readonly LogEntry[], b: readonly LogEntry[]): boolean {
  if (a.length !== b.length) return false;
  for (let offset = 0; offset < a.length; offset += 1) {
    if (a[offset] !== b[offset]) return false;
  }
  return true;
}
