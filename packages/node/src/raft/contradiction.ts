import type { EntryId, NodeId } from "@quorate/wire";
import type { RaftState } from "./raft-state.ts";

/**
 * The leader lacks entries that this server knows to be committed. Raft rules that out (§5.4.3)
 * unless the leader's voters have lost data, so this server may have the only copy. It must stop.
 */
export class ContradictionError extends Error {
  override readonly name = "ContradictionError";
}

/**
 * @throws ContradictionError if the leader's `entry` conflicts with this server's committed
 * entries.
 */
export function requireAgreement(state: RaftState, leaderId: NodeId, entry: EntryId): void {
  if (agreesWithCommitted(state, entry)) return;
  throw new ContradictionError(
    `entry ${entry.index}@${entry.term} of ${leaderId} contradicts the committed log`,
  );
}

/**
 * Terms never decrease along a log. So an entry after the commit index cannot have a lower term
 * than the committed one, and a compacted entry cannot have a higher term than the last compacted
 * one.
 */
function agreesWithCommitted({ log, commitIndex }: RaftState, { index, term }: EntryId): boolean {
  if (index > commitIndex) return term >= (log.termAt(commitIndex) ?? 0);
  if (index < log.beforeFirst.index) return term <= log.beforeFirst.term;
  return term === log.termAt(index);
}
