import type { LogIndex, NodeId } from "@quorate/wire";
import { allVoters, hasQuorum } from "../../../../raft/index.ts";
import type { Step, TermAt } from "./step.ts";
import { requireRule } from "./step.ts";

/**
 * Checks the commit rule of Raft Figure 2: "If there exists an N such that N > commitIndex, a
 * majority of matchIndex[i] >= N, and log[N].term == currentTerm: set commitIndex = N". A joint
 * configuration needs both majorities (§6). The leader must commit in the same step, or a client
 * could wait indefinitely. `matchIndexOf` returns the last index that a follower has stored.
 */
export function checkLeaderCommits(
  { node, before, after }: Step,
  termAt: TermAt,
  matchIndexOf: (id: NodeId) => LogIndex,
): void {
  if (before.role !== "leader") return;
  const { configuration, currentTerm } = before;
  const storedIndex = (id: NodeId): LogIndex =>
    id === node ? after.durableIndex : matchIndexOf(id);
  for (const index of allVoters(configuration).map(storedIndex)) {
    if (index <= after.commitIndex || termAt(index) !== currentTerm) continue;
    requireRule(
      !hasQuorum(configuration, (id) => storedIndex(id) >= index),
      () => `a quorum has stored entry ${index} of this term, but ${node} did not commit it`,
    );
  }
}

/**
 * Checks for a commit after the leader's own disk write, which counts toward the quorum like a
 * follower's (Diss. §10.2.1).
 */
export function checkPersistedStep(step: Step, termAt: TermAt): void {
  const { peers } = step.before;
  checkLeaderCommits(step, termAt, (id) => peers.find((peer) => peer.id === id)?.matchIndex ?? 0);
}
