/*
 * An immutable cache of the contents of the newest log entries. The dashboard needs it because a
 * node's status reports only each entry's term.
 */
import type { DescribedEntry, LogIndex, NodeStatus } from "@quorate/wire";
import { reportedTermAt } from "../cluster/health/node-health.ts";

/**
 * The leader's entries by index, in ascending order. They also describe any other node's entry with
 * the same index and term (Raft §5.3).
 */
export type RecentEntries = ReadonlyMap<LogIndex, DescribedEntry>;

/** The cache holds as many entries as a wide screen can show. */
const ENTRIES_MAX = 200;

/** How many entries before those it holds, besides the latest no-op. None is routine. */
const OLDER_ENTRIES_MAX = 50;

const BOOKKEEPING: ReadonlySet<string> = new Set([
  "noop",
  "beginEpoch",
  "upgrade",
  "markEtcdApi",
  "maintain",
  "openSession",
  "keepSession",
  "closeSession",
  "leaseKeepAlive",
]);

/** Whether a node or a client library wrote the entry for its own purposes, rather than for a user. */
export function isBookkeeping({ kind }: Pick<DescribedEntry, "kind">): boolean {
  return BOOKKEEPING.has(kind);
}

/** Whether the entry is bookkeeping other than the no-op that begins a term. */
export function isRoutine(entry: Pick<DescribedEntry, "kind">): boolean {
  return isBookkeeping(entry) && entry.kind !== "noop";
}

/** Whether the entry is a command that a user sent, as opposed to bookkeeping or a configuration. */
export function isUsersEntry(entry: DescribedEntry): boolean {
  return !isBookkeeping(entry) && entry.kind !== "members" && entry.kind !== "joint";
}

/**
 * Adds entries to the cache. `added` is the tail of the leader's log, so it replaces all cached
 * entries from its first index on.
 */
export function withEntries(cache: RecentEntries, added: readonly DescribedEntry[]): RecentEntries {
  const kept = [...cache.values()].filter(({ index }) => index < (added[0]?.index ?? Infinity));
  const all = [...kept, ...added];
  // Bookkeeping goes on in an idle cluster, and must not push out what the user did.
  const older = all.slice(0, -ENTRIES_MAX).filter((entry) => !isRoutine(entry));
  const lastNoop = older.findLast(({ kind }) => kind === "noop");
  const cached = [
    ...older.filter((entry, at) => entry === lastNoop || older.length - at <= OLDER_ENTRIES_MAX),
    ...all.slice(-ENTRIES_MAX),
  ];
  return new Map(cached.map((entry) => [entry.index, entry]));
}

/** How many entries at the end of this node's log are not in the cache yet. */
export function countUncachedEntries(cache: RecentEntries, status: NodeStatus): number {
  const { firstLogIndex, lastLogIndex } = status;
  const first = Math.max(firstLogIndex, lastLogIndex - ENTRIES_MAX + 1);
  let index = lastLogIndex;
  while (index >= first && cache.get(index)?.term !== reportedTermAt(status, index)) index -= 1;
  return lastLogIndex - index;
}
