import type { Configuration, NodeId, PreVote, PreVoteReply, RequestVote } from "@quorate/wire";
import type { RaftView } from "../../../../raft/index.ts";
import { hasQuorum, isVoter } from "../../../../raft/index.ts";
import type { ExpectedReply } from "./expected-replies.ts";
import type { Step, PendingStep, ClusterKnowledge } from "./step.ts";
import { requireRule } from "./step.ts";

/** In place of a leader's silence: the leader is heard, but commits nothing. */
export const FUTILE: number = Infinity;

/**
 * The expected reply to RequestVote (Raft Figure 2, §5.2, §5.4.1), or null if the request is
 * ignored (§6). A node may vote even if its own configuration does not list it as a voter, since it
 * may have been promoted without knowing.
 *
 * `leaderSilenceTicks` is the time since the node last heard from a leader. `config.plainElections`
 * turns off PreVote and CheckQuorum.
 */
export function expectedVote(
  { before, config }: PendingStep,
  from: NodeId,
  request: RequestVote,
  leaderSilenceTicks: number,
): ExpectedReply | null {
  const { currentTerm, votedFor } = before;
  const isLaterTerm = request.term > currentTerm;
  const withholdsVote =
    !request.leadershipTransfer && hasRecentLeader(before, config, leaderSilenceTicks);
  const mayDisruptLeader = config.plainElections === true && isVoter(before.configuration, from);
  if (isLaterTerm && withholdsVote && !mayDisruptLeader) return null;
  const isVoteAvailable = isLaterTerm || votedFor === request.candidateId || votedFor === null;
  return {
    type: "RequestVoteReply",
    to: from,
    term: Math.max(currentTerm, request.term),
    voteGranted: request.term >= currentTerm && isVoteAvailable && isUpToDate(before, request),
    isRequired: true,
  };
}

/**
 * The expected reply to PreVote: what the corresponding RequestVote would get (Diss. §9.6). Against a
 * futile leader, any log that reaches its term will do.
 */
export function expectedPreVote(
  { before, config }: PendingStep,
  from: NodeId,
  request: PreVote,
  leaderSilenceTicks: number,
): ExpectedReply {
  const hasFutileLeader = leaderSilenceTicks === FUTILE;
  return {
    type: "PreVoteReply",
    to: from,
    term: before.currentTerm,
    preVoteTerm: request.term,
    voteGranted:
      request.term > before.currentTerm &&
      (isUpToDate(before, request) ||
        (hasFutileLeader && request.lastLogTerm === before.currentTerm)) &&
      !hasRecentLeader(before, config, leaderSilenceTicks),
    isRequired: true,
  };
}

/**
 * Checks that a voter restarts its election timer only for a candidate that it votes for (Raft
 * §5.2, Figure 2: "If election timeout elapses without receiving AppendEntries RPC from current
 * leader or granting vote to candidate"). `expectedReply` is the result of {@link expectedVote}.
 */
export function checkVoteStep(
  { node, config, before, after }: Step,
  request: RequestVote,
  expectedReply: ExpectedReply | null,
): void {
  if (expectedReply?.type === "RequestVoteReply" && expectedReply.voteGranted) {
    const { candidateId } = request;
    requireRule(
      after.votedFor === candidateId && after.electionTicksLeft === after.electionTimeoutTicks,
      () => `${node} voted for ${candidateId}, but did not reset its election timer`,
    );
    return;
  }
  requireRule(
    expectedReply !== null || after.currentTerm === before.currentTerm,
    () => `${node} has an active leader, but ${request.candidateId} changed its term`,
  );
  // A candidate or leader that becomes a follower in a later term restarts its election timer.
  if (before.role !== "follower" && after.currentTerm > before.currentTerm) return;
  // A follower shortens its election timeout when it learns that the leader's process has exited.
  // When the follower enters a later term, the timeout returns to its normal length.
  const isTimeoutRestored =
    after.currentTerm > before.currentTerm && before.electionTimeoutTicks < config.electionTicks;
  requireRule(
    hasSameTimer(before, after, isTimeoutRestored ? config.electionTicks : 0),
    () => `${node} changed its election timer for ${request.candidateId}, without voting for it`,
  );
}

/** A PreVote does not change the receiver's state (Diss. §9.6). */
export function checkPreVoteStep({ node, before, after }: Step, { candidateId }: PreVote): void {
  requireRule(
    hasSameTimer(before, after) &&
      after.currentTerm === before.currentTerm &&
      after.votedFor === before.votedFor &&
      after.role === before.role &&
      after.leaderId === before.leaderId,
    () => `a pre-vote request from ${candidateId} changed the state of ${node}`,
  );
}

/**
 * Checks that a node ignores an outdated PreVote reply. A reply is outdated unless the pre-vote was
 * for the node's current term plus one (Diss. §9.6).
 */
export function checkPreVoteReplyStep({ node, before, after }: Step, reply: PreVoteReply): void {
  if (reply.term > before.currentTerm || reply.preVoteTerm === before.currentTerm + 1) return;
  requireRule(
    after.role === before.role &&
      after.votesGranted === before.votesGranted &&
      after.currentTerm === before.currentTerm,
    () =>
      `${node} counted a pre-vote for term ${reply.preVoteTerm} towards term ` +
      `${before.currentTerm + 1}`,
  );
}

/**
 * Checks that a new leader got votes from a quorum of the configuration that it campaigned with
 * (Raft §5.2, §6). The leader is assumed to have voted for itself. The checker sees votes only in
 * messages, and a cluster's sole voter elects itself without sending any.
 */
export function checkElected({ node, before, after }: Step, cluster: ClusterKnowledge): void {
  if (before.role === "leader" || after.role !== "leader") return;
  const { currentTerm } = after;
  requireRule(
    hasQuorum(
      before.configuration,
      (id) => id === node || cluster.voteOf(currentTerm, id) === node,
    ),
    () => `${node} leads in term ${currentTerm}, but no quorum voted for it`,
  );
}

/**
 * Checks that a voter campaigns when its election timer expires, and no earlier. A removed voter
 * still campaigns until it knows that its removal is committed. Until then, the other nodes may
 * need that voter to commit or undo the removal (Diss. §4.2.2). `uncommittedConfigurations` returns
 * the uncommitted configurations in the node's log. While a vote is on its way to the disk, the
 * timer starts again instead.
 */
export function checkTick(
  { node, before, after }: Step,
  cluster: ClusterKnowledge,
  uncommittedConfigurations: () => readonly Configuration[],
  isWritingVote = false,
): void {
  if (before.role === "leader") return;
  if (before.electionTicksLeft > 1) {
    requireRule(
      after.role === before.role && after.electionTicksLeft === before.electionTicksLeft - 1,
      () => `${node} did not count down its election timer from ${before.electionTicksLeft} ticks`,
    );
    return;
  }
  if (isWritingVote && !after.isStalled) {
    requireRule(
      after.role === before.role && after.currentTerm === before.currentTerm,
      () => `${node} campaigns although its vote is not durable yet`,
    );
    return;
  }
  if (after.isStalled || before.voteFloor !== null) return;
  const knownConfigurations = [
    cluster.committedConfigurationAt(before.commitIndex),
    ...uncommittedConfigurations(),
  ];
  if (!knownConfigurations.some((members) => isVoter(members, node))) return;
  requireRule(
    after.role !== "follower",
    () => `the election timer of ${node} expired, but it did not campaign`,
  );
}

/** Whether a voter has heard from a leader within the last election timeout (Diss. §4.2.3). */
function hasRecentLeader(
  { role, leaderId }: RaftView,
  { electionTicks }: PendingStep["config"],
  leaderSilenceTicks: number,
): boolean {
  if (role === "leader") return true;
  return leaderId !== null && leaderSilenceTicks < electionTicks;
}

/**
 * Whether the candidate's log is at least as up to date as the voter's (Raft §5.4.1). If disk
 * damage shortened the voter's log, `voteFloor` is where that log used to end. The candidate's log
 * must then be at least as up to date as that position too.
 */
function isUpToDate(view: RaftView, request: PreVote | RequestVote): boolean {
  const { voteFloor, lastLogTerm, lastLogIndex } = view;
  const candidateLogReaches = (term: number, index: number): boolean =>
    request.lastLogTerm > term || (request.lastLogTerm === term && request.lastLogIndex >= index);
  const reachesFormerLogEnd =
    voteFloor === null || candidateLogReaches(voteFloor.term, voteFloor.index);
  return reachesFormerLogEnd && candidateLogReaches(lastLogTerm, lastLogIndex);
}

function hasSameTimer(before: RaftView, after: RaftView, addedTicks = 0): boolean {
  return (
    after.electionTicksLeft === before.electionTicksLeft + addedTicks &&
    after.electionTimeoutTicks === before.electionTimeoutTicks + addedTicks
  );
}
