import type { Steps } from "../ports/work.ts";
import type { Maintenance } from "./commands/kv-command.ts";
import { ModuleKeys } from "./machine/module-keys.ts";
import { sortedByKey } from "./mvcc/sort-versions.ts";
import type { KvState } from "./state/kv-state.ts";

/**
 * Once an entry has deleted this many keys, it leaves the others to the next entry, so that writes
 * can get in between. The number is part of the data format.
 */
export const EXPIRED_KEYS_PER_ENTRY = 10_000;

/** The estimated CPU cost of deleting one due key, in work units (ports/work.ts). */
const WORK_PER_KEY = 30;

/**
 * Deletes the keys that a `maintain` entry finds due, in key order and as the next revision. The
 * caller increments the revision if there were any.
 */
export function* deleteDueKeys(state: KvState, command: Maintenance): Steps {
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
 * Takes whole groups out of the index, up to the first one with a spared key. Keys that were written
 * together with one TTL, such as a record and its index key, thus disappear together.
 */
function* takeDueVersions(
  { versions, pacer, expiries }: KvState,
  { expireThroughMs = -1, sparedPrefixes = [] }: Maintenance,
): Steps<number[]> {
  const spared = new ModuleKeys(sparedPrefixes);
  const due: number[] = [];
  while (expiries.earliestMs <= expireThroughMs && due.length < EXPIRED_KEYS_PER_ENTRY) {
    const groupStart = due.length;
    const firstOfGroup = expiries.first;
    while (expiries.count > 0 && expiries.compare(expiries.first, firstOfGroup) === 0) {
      const version = expiries.first;
      if (spared.has(versions.keyOf(version))) {
        for (const taken of due.splice(groupStart)) expiries.add(taken);
        return due;
      }
      expiries.remove(version);
      due.push(version);
      versions.work += WORK_PER_KEY;
      if (pacer.shouldYield) yield;
    }
  }
  return due;
}
