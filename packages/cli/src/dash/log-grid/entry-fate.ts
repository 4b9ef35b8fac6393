import type { EntryId } from "@quorate/wire";
import type { LeaderLog } from "./logs.ts";

/** What becomes of an entry in the log of a node that is away, in the words that its page uses. */
export type EntryFate =
  | "committed"
  | "kept, and committed"
  | "kept, not committed yet"
  | "will be overwritten"
  | "may be overwritten"
  | "unknown: too far back"
  | "unknown: no leader";

/**
 * Compares an entry with the leader's log (Raft §5.3). `commitIndex` is that of the node that holds
 * the entry.
 */
export function fateOf(
  { index, term }: EntryId,
  commitIndex: number,
  leader: Required<LeaderLog> | null,
): EntryFate {
  if (index <= commitIndex) return "committed";
  if (leader === null || leader.term < term) return "unknown: no leader";
  const leadersTerm = leader.termAt(index);
  // The leader created every entry of its own term, even if its last report does not show it yet.
  if (term === leader.term || term === leadersTerm) {
    return index <= leader.commitIndex ? "kept, and committed" : "kept, not committed yet";
  }
  if (index <= leader.commitIndex) {
    // The leader has compacted that index, or its status does not describe it.
    return leadersTerm === null ? "unknown: too far back" : "will be overwritten";
  }
  // Until a later term has committed an earlier index, this node can still win an election and
  // spread its entry (Raft §5.4.2).
  const committedTerm = leader.termAt(leader.commitIndex) ?? 0;
  return committedTerm > term ? "will be overwritten" : "may be overwritten";
}
