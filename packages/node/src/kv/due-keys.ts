import type { Steps } from "../ports/work.ts";
import type { Maintenance } from "./commands/kv-command.ts";
import { ModuleKeys } from "./machine/module-keys.ts";
import { sortedByKey } from "./mvcc/sort-versions.ts";
import type { KvState } from "./state/kv-state.ts";

type Expiry = Pick<Maintenance, "expireThroughMs" | "sparedPrefixes">;

/**
 * Once an entry has deleted or spared this many keys, it leaves the others to the next entry, so
 * that writes can get in between. The number is part of the data format.
 */
export const EXPIRED_KEYS_PER_ENTRY = 10_000;

/** The estimated CPU cost of deleting one due key, in work units (ports/work.ts). */
const WORK_PER_KEY = 30;

/**
 * Deletes the keys that a `maintain` entry finds due, in key order and as the next revision. The
 * caller increments the revision if there were any.
 */
export function* deleteDueKeys(state: KvState, command: Expiry): Steps {
  const { versions, pacer } = state;
  const due = yield* takeDueVersions(state, command);
  const sorted = yield* sortedByKey(versions, due, pacer);
  for (const [sub, version] of sorted.entries()) {
    if (pacer.shouldYield) yield;
    versions.work += WORK_PER_KEY;
    versions.delete(version, { revision: state.revision + 1, sub }, "expired");
  }
}

/**
 * Takes whole groups out of the index, and leaves those that have a spared key. Keys that were
 * written together with one TTL, such as a record and its index key, thus disappear together.
 */
function* takeDueVersions(
  state: KvState,
  { expireThroughMs = -1, sparedPrefixes = [] }: Expiry,
): Steps<number[]> {
  const { versions, pacer, expiries } = state;
  const sparedKeys = new ModuleKeys(sparedPrefixes);
  const due: number[] = [];
  const spared: number[] = [];
  while (
    expiries.earliestMs <= expireThroughMs &&
    due.length + spared.length < EXPIRED_KEYS_PER_ENTRY
  ) {
    const groupStart = due.length;
    const firstOfGroup = expiries.first;
    let isSpared = false;
    while (expiries.count > 0 && expiries.compare(expiries.first, firstOfGroup) === 0) {
      const version = expiries.first;
      isSpared ||= sparedKeys.has(versions.keyOf(version));
      expiries.remove(version);
      due.push(version);
      versions.work += WORK_PER_KEY;
      if (pacer.shouldYield) yield;
    }
    if (isSpared) for (const version of due.splice(groupStart)) spared.push(version);
  }
  for (const version of spared) {
    expiries.add(version);
    if (pacer.shouldYield) yield;
  }
  return due;
}
