import type { EntryId, NodeId, PreVote, RequestVote, Role } from "@quorate/wire";
import type { NodeSnapshot } from "./episode.ts";
import { isAsUpToDate, majorityOf, ShadowLog, votersOf } from "./shadow-log.ts";
import { type Checkpoint, nodeIdOf, roleOf, whole } from "./trace-page.ts";

/** A batch that the disk has not confirmed yet. */
export interface Batch {
  /** The term that it stores, or null. */
  readonly term: number | null;
  lastIndex: number;
  ticks: number;
}

/**
 * A node's state between the rows of its trace. A trace records a role only after a group of
 * inputs, and never why a vote was refused, so the reader follows the election rules itself.
 */
export class ShadowState {
  readonly id: NodeId;
  readonly electionTicks: number;
  readonly hasLeases: boolean;
  readonly log: ShadowLog;
  readonly votes: Map<NodeId, boolean>;
  /** On a leader, what each follower has acknowledged. */
  readonly matches: Map<NodeId, number> = new Map();
  role: Role;
  term: number;
  votedFor: NodeId | null;
  leaderId: NodeId | null;
  silentTicks: number;
  commitIndex: number;
  durableIndex: number;
  durableSequence: number;
  batch: Batch | null;
  voteFloor: EntryId | null;
  /** The first entry of `term`, once it is in this log. */
  noopIndex: number | null;

  constructor(id: NodeId, checkpoint: Checkpoint) {
    const { plain, persistence, votes, leader } = checkpoint.image;
    const { inFlight, inFlightTicks: ticks } = persistence;
    this.id = id;
    this.electionTicks = whole(plain.config.electionTicks);
    this.hasLeases = plain.config.leaseReads;
    this.log = new ShadowLog(checkpoint);
    this.votes = new Map(votes.map(([voter, granted]) => [nodeIdOf(voter), granted]));
    this.role = roleOf(plain.role);
    this.term = whole(plain.currentTerm);
    this.votedFor = plain.votedFor === null ? null : nodeIdOf(plain.votedFor);
    this.leaderId = plain.leaderId === null ? null : nodeIdOf(plain.leaderId);
    this.silentTicks = whole(plain.leaderSilenceTicks);
    this.commitIndex = whole(plain.commitIndex);
    this.durableIndex = whole(persistence.durableIndex);
    this.durableSequence = whole(persistence.nextSequence) - (inFlight === null ? 1 : 2);
    this.batch =
      inFlight === null
        ? null
        : {
            term: inFlight.hardState?.currentTerm ?? null,
            lastIndex: whole(inFlight.lastIndex),
            ticks,
          };
    this.voteFloor = plain.voteFloor;
    this.noopIndex = leader === null ? null : whole(leader.noopIndex);
  }

  get isStalled(): boolean {
    return (this.batch?.ticks ?? 0) >= this.electionTicks;
  }

  get mayCampaign(): boolean {
    return !this.isStalled && !this.#isBelowFloor && this.log.votesSince(this.commitIndex, this.id);
  }

  get hearsLeader(): boolean {
    const isLoyal = this.leaderId !== null || this.hasLeases;
    return this.role === "leader" || (isLoyal && this.silentTicks < this.electionTicks);
  }

  get #isBelowFloor(): boolean {
    if (this.voteFloor !== null && isAsUpToDate(this.log.last, this.voteFloor)) {
      this.voteFloor = null;
    }
    return this.voteFloor !== null;
  }

  snapshot(): NodeSnapshot {
    const { role, term, votedFor, commitIndex } = this;
    const { voters, votersOutgoing } = this.log.configuration;
    const isCampaigning = role === "candidate" || role === "preCandidate";
    return {
      role,
      term,
      votedFor,
      votes: isCampaigning ? this.#tally() : null,
      lastIndex: this.log.lastIndex,
      commitIndex,
      isVoter: voters.includes(this.id) || votersOutgoing.includes(this.id),
    };
  }

  /** While joint, it needs what it has, plus enough for a majority of each half. */
  #tally(): NonNullable<NodeSnapshot["votes"]> {
    const { configuration } = this.log;
    const from = votersOf(configuration).filter((id) => this.votes.get(id) === true);
    const { voters, votersOutgoing } = configuration;
    if (votersOutgoing.length === 0) return { from, needed: majorityOf(voters) };
    const lacking = [voters, votersOutgoing].map(
      (half) => majorityOf(half) - half.filter((id) => from.includes(id)).length,
    );
    const shared = voters.filter((id) => votersOutgoing.includes(id) && !from.includes(id));
    const sum = lacking.reduce((total, count) => total + count);
    return { from, needed: from.length + Math.max(0, ...lacking, sum - shared.length) };
  }

  follow(leaderId: NodeId | null): void {
    this.role = "follower";
    this.leaderId = leaderId;
    this.votes.clear();
  }

  enterTerm(term: number): void {
    this.term = term;
    this.votedFor = null;
    this.noopIndex = null;
    this.matches.clear();
    this.follow(null);
  }

  /** Entries from `index` on were replaced, so they are no longer durable. */
  changedFrom(index: number): void {
    this.durableIndex = Math.min(this.durableIndex, index - 1);
    if (this.batch !== null) this.batch.lastIndex = Math.min(this.batch.lastIndex, index - 1);
  }

  /** Why this node refuses the request, as a clause; null if it grants it. */
  refusalOf(request: PreVote | RequestVote): string | null {
    const isPreVote = request.type === "PreVote";
    if (isPreVote ? request.term <= this.term : request.term < this.term) {
      return `it is already in term ${this.term}`;
    }
    if (isPreVote) return this.hearsLeader ? this.loyalty() : this.#logObjection(request);
    if (this.votedFor !== null && this.votedFor !== request.candidateId) {
      const chosen = this.votedFor === this.id ? "itself" : this.votedFor;
      return `it has already voted for ${chosen} in term ${this.term}`;
    }
    const isPromised = this.hasLeases && !request.leadershipTransfer && this.hearsLeader;
    return this.votedFor === null && isPromised ? this.loyalty() : this.#logObjection(request);
  }

  /** Why a node that {@link hearsLeader} supports no candidate. */
  loyalty(): string {
    if (this.role === "leader") return "it is the leader itself";
    return this.leaderId === null
      ? "a leader's lease may still be running"
      : `it heard from the leader ${this.leaderId} less than an election timeout ago`;
  }

  #logObjection({ lastLogIndex: index, lastLogTerm: term }: PreVote | RequestVote): string | null {
    const own = this.log.last;
    if (own.term > term) return `its own log ends in a later term (${own.term} against ${term})`;
    if (!isAsUpToDate({ index, term }, own)) {
      return `its own log is longer (up to entry ${own.index} against ${index})`;
    }
    return this.voteFloor === null || isAsUpToDate({ index, term }, this.voteFloor)
      ? null
      : "its own log was more up to date before it was damaged";
  }
}
