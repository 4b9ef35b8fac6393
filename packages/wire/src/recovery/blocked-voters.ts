import type { NodeId } from "../protocol/ids.ts";
import type { NodeStatus } from "../protocol/node-status.ts";

type VoterLog = Pick<NodeStatus, "nodeId" | "lastLogIndex" | "lastLogTerm"> & {
  readonly voteFloor?:
    | { readonly index: number; readonly term: number | undefined }
    | null
    | undefined;
};

/**
 * Which of these voters can vote for none of them. A node with a damaged log does not campaign, and
 * votes only for a log that is as up to date as its own used to be. If a floor's term is unknown,
 * its index decides.
 */
export function blockedVoters(voters: readonly VoterLog[]): NodeId[] {
  const candidates = voters.filter(({ voteFloor = null }) => voteFloor === null);
  const isBlocked = ({ voteFloor = null }: VoterLog): boolean =>
    voteFloor !== null &&
    !candidates.some(({ lastLogIndex, lastLogTerm }) => {
      const { index, term = lastLogTerm } = voteFloor;
      return lastLogTerm === term ? lastLogIndex >= index : lastLogTerm > term;
    });
  return voters.filter(isBlocked).map(({ nodeId }) => nodeId);
}
