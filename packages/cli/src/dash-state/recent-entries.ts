/*
 * A cache of the contents of the newest log entries, since node statuses report only their terms.
 * Pure.
 */
import type { DescribedEntry, LogIndex, NodeStatus } from "@quorate/wire";
import { reportedTermAt } from "../cluster/health/node-health.ts";

/**
 * The leader's entries by index, in ascending order. They also describe any other node's entry with
 * the same index and term (Raft §5.3).
 */
export type RecentEntries = ReadonlyMap<LogIndex, DescribedEntry>;

/** As many as a wide screen shows. */
const ENTRIES_MAX = 200;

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

/** `added` is the end of the leader's log, so it replaces everything from its first index on. */
export function withEntries(known: RecentEntries, added: readonly DescribedEntry[]): RecentEntries {
  const kept = [...known.values()].filter(({ index }) => index < (added[0]?.index ?? Infinity));
  return new Map([...kept, ...added].slice(-ENTRIES_MAX).map((entry) => [entry.index, entry]));
}

/** How many entries at the end of this node's log are not known yet. */
export function unknownEntries(known: RecentEntries, status: NodeStatus): number {
  const { firstLogIndex, lastLogIndex } = status;
  const first = Math.max(firstLogIndex, lastLogIndex - ENTRIES_MAX + 1);
  let index = lastLogIndex;
  while (index >= first && known.get(index)?.term !== reportedTermAt(status, index)) index -= 1;
  return lastLogIndex - index;
}
