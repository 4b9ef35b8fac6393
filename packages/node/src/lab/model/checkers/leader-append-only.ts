import type { LogIndex, NodeId } from "@quorate/wire";
import type { RaftView } from "../../../raft/index.ts";
import { requireInvariant } from "./invariant-violation.ts";

/**
 * Checks Leader Append-Only (Raft §5.3): a leader never deletes or overwrites entries in its log.
 * Call it only for a step in which `node` truncated its log.
 */
export function checkLeaderAppendOnly(
  node: NodeId,
  before: Pick<RaftView, "role" | "currentTerm">,
  after: Pick<RaftView, "role" | "currentTerm">,
  truncatedFrom: LogIndex,
): void {
  const wasLeaderThroughout =
    before.role === "leader" && after.role === "leader" && before.currentTerm === after.currentTerm;
  requireInvariant(
    !wasLeaderThroughout,
    "Leader Append-Only",
    () => `the leader ${node} truncated or overwrote its own log from ${truncatedFrom} on`,
  );
}
