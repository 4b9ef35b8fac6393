import type { Configuration, NodeId } from "@quorate/wire";

/**
 * A node's place in a configuration.
 * - `joining` and `leaving`: a voter in only one half of a joint configuration (Raft §6).
 * - `spare`: not a member, but it can be added.
 * - `removed`: a former member.
 */
export type Membership = "voter" | "learner" | "joining" | "leaving" | "spare" | "removed";

export function membershipIn(
  { voters, votersOutgoing, learners, retired }: Configuration,
  id: NodeId,
): Membership {
  if (voters.includes(id)) {
    return votersOutgoing.length === 0 || votersOutgoing.includes(id) ? "voter" : "joining";
  }
  if (votersOutgoing.includes(id)) return "leaving";
  if (learners.includes(id)) return "learner";
  return retired.includes(id) ? "removed" : "spare";
}

export function isMember(membership: Membership): boolean {
  return membership !== "spare" && membership !== "removed";
}
