import type { EntryId, NodeId } from "@quorate/wire";
import type { RaftState } from "./raft-state.ts";

/**
 * Thrown when the leader lacks entries that this server knows to be committed. Raft rules that out
 * (§5.4.3), unless the nodes that elected the leader have lost data. This server may then have the
 * only copy of those entries, so it must stop.
 */
export class ContradictionError extends Error {
  override readonly name = "ContradictionError";
}

/**
 * @throws ContradictionError if the leader's `entry` conflicts with this server's committed
 * entries.
 */
export function assertAgreesWithCommitted(
  state: RaftState,
  leaderId: NodeId,
  entry: EntryId,
): void {
  if (agreesWithCommitted(state, entry)) return;
  throw new ContradictionError(
    `entry ${entry.index}@${entry.term} of ${leaderId} contradicts the committed log`,
  );
}

/**
 * Whether an entry with this index and term is consistent with the committed log. Where the terms
 * cannot be compared directly, it uses the fact that terms never decrease along a log:
 * - After the commit index, the term must be at least that of the last committed entry.
 * - In the compacted part, the term must be at most that of the last compacted entry.
 */
function agreesWithCommitted({ log, commitIndex }: RaftState, { index, term }: EntryId): boolean {
  if (index > commitIndex) return term >= (log.termAt(commitIndex) ?? 0);
  if (index < log.beforeFirst.index) return term <= log.beforeFirst.term;
  return term === log.termAt(index);
}
