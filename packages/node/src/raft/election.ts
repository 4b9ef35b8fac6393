import type { NodeId, PreVoteReply, RequestVoteReply, TimeoutNow } from "@quorate/wire";
import { assert } from "./assert.ts";
import type { Transition } from "./observer.ts";
import { allVoters, hasQuorum, isVoter } from "./quorum.ts";
import type { RaftState } from "./raft-state.ts";
import {
  abortReads,
  becomeFollower,
  becomeLeader,
  drawShortTimeout,
  resetElectionTimer,
} from "./raft-state.ts";
import { hasRecentLeader } from "./request-vote.ts";

/**
 * After the leader's process exits, this many elections use short timeouts. Then the usual timeouts
 * apply again. `state.hurriedElections` counts how many of them are left.
 */
const SHORT_TIMEOUT_ELECTIONS = 3;

/** With fast disks, a candidate has its replies within this time. */
const FAST_REPLY_TICKS = 2;

/** One tick of a non-leader: it campaigns when the election timer expires. */
export function tickElection(state: RaftState): void {
  state.electionElapsedTicks += 1;
  state.leaderSilenceTicks += 1;
  if (state.electionElapsedTicks < state.electionTimeoutTicks) return;
  campaign(state, "timerExpired");
}

export type ExpiryResult = "expired" | "isLeader" | "mayNotCampaign" | "leaseMayRun";

/**
 * Ends the election timeout early. That is safe unless a leader lease may be running, since nothing
 * else depends on timing for safety (Raft §5.6).
 */
export function expireTimer(state: RaftState): ExpiryResult {
  if (state.role === "leader") return "isLeader";
  if (!state.mayCampaign) return "mayNotCampaign";
  if (state.config.leaseReads && hasRecentLeader(state)) return "leaseMayRun";
  campaign(state, "timerForced");
  return "expired";
}

/**
 * If `peer` is the leader and this follower is about to time it out, waits one more tick. Waiting
 * longer is always safe (Raft §5.6).
 */
export function deferLeaderTimeout(state: RaftState, peer: NodeId): void {
  if (state.leaderId !== peer || state.leaderSilenceTicks !== state.config.electionTicks - 1) {
    return;
  }
  state.leaderSilenceTicks -= 1;
  state.electionElapsedTicks = Math.max(0, state.electionElapsedTicks - 1);
}

/**
 * Begins a campaign if {@link RaftState.mayCampaign} allows it. Otherwise restarts the timer as a
 * follower.
 */
function campaign(state: RaftState, reason: Transition): void {
  if (state.hurriedElections > 0) state.hurriedElections -= 1;
  if (!state.mayCampaign) {
    if (state.role !== "follower") state.observer?.changes("mayNotCampaign");
    becomeFollower(state, null);
    resetElectionTimer(state);
    return;
  }
  if (state.config.plainElections === true) startElection(state, reason);
  else startPreVote(state, reason);
}

/** Checks whether an election could be won, without disrupting the cluster (Diss. §9.6). */
function startPreVote(state: RaftState, reason: Transition): void {
  state.observer?.changes(reason);
  abortReads(state);
  state.role = "preCandidate";
  state.leaderId = null;
  state.votes.clear();
  state.votes.set(state.nodeId, true);
  resetElectionTimer(state);
  for (const voter of otherVoters(state)) {
    state.send(voter, {
      type: "PreVote",
      term: state.currentTerm + 1,
      candidateId: state.nodeId,
      lastLogIndex: state.log.lastIndex,
      lastLogTerm: state.log.lastTerm,
    });
  }
  decidePreVote(state);
}

export function handlePreVoteReply(state: RaftState, from: NodeId, reply: PreVoteReply): void {
  if (reply.preVoteTerm !== state.currentTerm + 1) return;
  countVote(state, from, reply.voteGranted);
  decidePreVote(state);
}

/**
 * Increments `currentTerm`, votes for itself and requests votes (Raft §5.2). The requests are sent,
 * and its own vote counts, once that vote is durable.
 */
function startElection(state: RaftState, reason: Transition): void {
  assert(state.mayCampaign, "a server that may not campaign started an election");
  state.observer?.changes(reason);
  const isTransfer = reason === "timeoutNow";
  abortReads(state);
  state.currentTerm += 1;
  state.votedFor = state.nodeId;
  state.role = "candidate";
  state.leaderId = null;
  state.campaignIsTransfer = isTransfer;
  state.votes.clear();
  resetElectionTimer(state);
  for (const voter of otherVoters(state)) {
    const request = {
      type: "RequestVote",
      term: state.currentTerm,
      candidateId: state.nodeId,
      lastLogIndex: state.log.lastIndex,
      lastLogTerm: state.log.lastTerm,
      leadershipTransfer: isTransfer,
    } as const;
    state.sendWhenDurable(voter, request, 0);
  }
}

/**
 * Counts a vote. `state.revision` is the version of the core's behavior, and is 1 only when an old
 * trace is replayed.
 */
export function handleRequestVoteReply(
  state: RaftState,
  from: NodeId,
  reply: RequestVoteReply,
): void {
  if (!reply.voteGranted && state.revision > 1) shortenRetryTimeout(state);
  countVote(state, from, reply.voteGranted);
  decideElection(state);
}

/**
 * Brings the next election forward at the first refused vote, which suggests a split vote. This
 * applies only while short timeouts are in use. The new timeout is scaled by how long the refusal
 * took: a slow reply means slow disks, so the outstanding replies need more time too.
 */
function shortenRetryTimeout(state: RaftState): void {
  if (state.hurriedElections === 0 || [...state.votes.values()].includes(false)) return;
  const slowdownFactor = Math.max(1, Math.ceil(state.electionElapsedTicks / FAST_REPLY_TICKS));
  const ticks = Math.max(state.electionElapsedTicks + 1, slowdownFactor * drawShortTimeout(state));
  state.electionTimeoutTicks = Math.min(state.electionTimeoutTicks, ticks);
}

/**
 * Call after a batch is persisted: a candidate's own vote counts once it is durable (Raft §5.2).
 */
export function countOwnVote(state: RaftState): void {
  if (state.role !== "candidate" || state.votes.has(state.nodeId)) return;
  const { durable } = state.persistence;
  if (durable.currentTerm !== state.currentTerm) return;
  assert(durable.votedFor === state.nodeId, "a candidate's durable vote is not its own");
  state.observer?.changes("ownVoteDurable");
  countVote(state, state.nodeId, true);
  decideElection(state);
}

/** Leadership transfer: campaigns at once, without PreVote (Diss. §3.10). */
export function handleTimeoutNow(state: RaftState, from: NodeId, message: TimeoutNow): void {
  if (message.leaderId !== from || !state.mayCampaign) return;
  startElection(state, "timeoutNow");
}

/**
 * Speeds up the election if `peer`, whose process has exited, was this follower's leader. Voters
 * start PreVote in a fixed order, the first at once and the others after staggered, jittered
 * delays, so that they rarely split the vote.
 */
export function expediteElection(state: RaftState, peer: NodeId): void {
  if (state.role !== "follower" || state.leaderId !== peer) return;
  // Voters must wait out the timeout even for a dead leader, because its lease may still be in use.
  const mustWait = !state.mayCampaign || state.config.leaseReads;
  state.observer?.changes(mustWait ? "leaderDown" : "timerShortened");
  if (mustWait) return;
  becomeFollower(state, null);
  state.leaderSilenceTicks = state.config.electionTicks;
  state.hurriedElections = SHORT_TIMEOUT_ELECTIONS;
  const campaignOrder = allVoters(state.configuration)
    .filter((id) => id !== peer)
    .indexOf(state.nodeId);
  if (campaignOrder > 0) {
    state.electionElapsedTicks = 0;
    state.electionTimeoutTicks = 1 + 2 * campaignOrder + state.random.below(2);
  } else {
    startImmediatePreVote(state);
  }
}

/**
 * The first voter in the fixed order starts at once, because it has no rival yet, and every write
 * is waiting for a new leader. The others may refuse because they have not noticed the failure yet,
 * so it retries at the next tick.
 */
function startImmediatePreVote(state: RaftState): void {
  startPreVote(state, "firstInOrder");
  if (state.role === "preCandidate") state.electionTimeoutTicks = 1;
}

/**
 * Steps down and never campaigns again, because this server's data can no longer be trusted. Merely
 * cutting it off from its peers would not do: a leader that believes itself the only voter always
 * passes its quorum check.
 */
export function withdraw(state: RaftState): void {
  if (state.role !== "follower") state.observer?.changes("withdrawn");
  state.isWithdrawn = true;
  becomeFollower(state, null);
}

function countVote(state: RaftState, from: NodeId, granted: boolean): void {
  if (!isVoter(state.configuration, from)) return;
  // A granted vote stands: a refusal may be a late reply from an earlier round of the same term.
  state.votes.set(from, granted || state.votes.get(from) === true);
}

function decidePreVote(state: RaftState): void {
  if (hasQuorum(state.configuration, (id) => state.votes.get(id) === true)) {
    // This server's disk may have stalled since it sent the pre-vote requests.
    if (state.mayCampaign) startElection(state, "preVotesWon");
    else stopCampaign(state, "mayNotCampaign");
  } else if (isElectionLost(state)) {
    stopCampaign(state, "preVotesLost");
  }
}

function decideElection(state: RaftState): void {
  if (hasQuorum(state.configuration, (id) => state.votes.get(id) === true)) {
    state.observer?.changes("votesWon");
    becomeLeader(state);
    // Committing this no-op also commits the entries of earlier terms, and reads wait for it (Raft
    // §5.4.2, Diss. §6.4).
    state.appendAsLeader("noop", new Uint8Array(0));
  } else if (isElectionLost(state)) {
    stopCampaign(state, "votesLost");
  }
}

/** Whether a majority is impossible, even if all outstanding replies grant their vote. */
function isElectionLost(state: RaftState): boolean {
  return !hasQuorum(state.configuration, (id) => state.votes.get(id) !== false);
}

/**
 * Returns to the follower role. The election timer keeps running, so that a failed campaign does
 * not retry any sooner.
 */
function stopCampaign(state: RaftState, reason: Transition): void {
  state.observer?.changes(reason);
  state.role = "follower";
  state.votes.clear();
  state.campaignIsTransfer = false;
}

function otherVoters(state: RaftState): NodeId[] {
  return allVoters(state.configuration).filter((id) => id !== state.nodeId);
}
