import type { LogIndex, NodeStatus, Term } from "@quorate/wire";

/**
 * The term of a node's entry at `index`; null if it is outside the log tail that the status
 * reports.
 */
export function reportedTermAt(
  { lastLogIndex, logTail }: NodeStatus,
  index: LogIndex,
): Term | null {
  if (index > lastLogIndex) return null;
  let start = lastLogIndex + 1;
  return logTail.findLast(({ count }) => (start -= count) <= index)?.term ?? null;
}
