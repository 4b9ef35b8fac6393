import type {
  AppendEntries,
  InstallSnapshot,
  NodeId,
  PreVote,
  RaftMessage,
  RequestVote,
  Role,
} from "@quorate/wire";
import { type OnTurn, ShadowCampaign } from "./shadow-campaign.ts";
import { votersOf } from "./shadow-log.ts";
import type { ShadowState } from "./shadow-state.ts";

/** What a node made of a message. */
export interface Receipt {
  /** Why it refuses or ignores a request for a vote. */
  readonly reason: string | null;
  /** Whether it drops the message without a reply. */
  readonly isIgnored: boolean;
}

/** As in the core. */
const HURRIED_ELECTIONS = 3;

const HANDLED: Receipt = { reason: null, isIgnored: false };

/**
 * Applies a trace's inputs to a {@link ShadowState}, by the core's election rules. `drew` says that
 * the core drew a random number, which it does whenever it restarts its election timer.
 */
export class ShadowCore {
  readonly #state: ShadowState;
  readonly #onTurn: OnTurn;
  readonly #campaign: ShadowCampaign;
  /** How many more of its timeouts are shortened, because the leader's process exited. */
  #hurriedLeft = 0;

  constructor(state: ShadowState, onTurn: OnTurn) {
    this.#state = state;
    this.#onTurn = onTurn;
    this.#campaign = new ShadowCampaign(state, onTurn);
  }

  tick(drew: boolean): void {
    const state = this.#state;
    if (state.batch !== null) state.batch.ticks += 1;
    if (state.role !== "leader") {
      state.silentTicks += 1;
      if (!drew) return;
      this.#campaign.startPreVote(this.#timeoutCause());
      this.#hurriedLeft -= 1;
      return;
    }
    this.#hurriedLeft = 0;
    if (drew) {
      const cause = state.isStalled ? "has a stalled disk" : "no longer hears from a majority";
      this.#stepDown(`${cause}, and steps down as the leader`);
    }
  }

  peerDown(peer: NodeId, drew: boolean): void {
    const state = this.#state;
    if (state.role === "leader") {
      if (drew) this.#stepDown(`loses its connection to ${peer}, has no majority, and steps down`);
      return;
    }
    if (state.leaderId !== peer) return;
    const lost = `${state.id} loses its connection to the leader ${peer} and cannot reconnect`;
    if (!drew) {
      this.#onTurn("lostLeader", state.term + 1, `${lost}.`, peer);
      return;
    }
    state.follow(null);
    state.silentTicks = state.electionTicks;
    this.#hurriedLeft = HURRIED_ELECTIONS;
    const order = votersOf(state.log.configuration).filter((id) => id !== peer);
    const sentence = `${lost}, so it shortens its election timer.`;
    this.#onTurn("lostLeader", state.term + 1, sentence, peer);
    if (order.indexOf(state.id) > 0) return;
    const cause = `${state.id} is the first of the remaining voters and need not wait for its timer`;
    this.#campaign.startPreVote(cause);
  }

  peerDelayed(peer: NodeId): void {
    const state = this.#state;
    const isAboutToExpire = state.silentTicks === state.electionTicks - 1;
    if (state.role !== "leader" && state.leaderId === peer && isAboutToExpire) {
      state.silentTicks -= 1;
    }
  }

  /** The message's immediate effect. Call {@link decide} next. */
  receive(from: NodeId, message: RaftMessage, drew: boolean): Receipt {
    const state = this.#state;
    if (message.type !== "PreVote" && message.term > state.term) {
      if (message.type === "RequestVote" && !message.leadershipTransfer && state.hearsLeader) {
        return { reason: state.loyalty(), isIgnored: true };
      }
      // A leader does not take a term from a server that it has removed.
      if (state.role === "leader" && !drew) return HANDLED;
      state.enterTerm(message.term);
    }
    if (message.type === "PreVote" || message.type === "RequestVote") {
      return this.#judge(from, message);
    }
    if (message.type === "PreVoteReply") {
      const isAwaited = state.role === "preCandidate" && message.preVoteTerm === state.term + 1;
      if (isAwaited) this.#campaign.count(from, message.voteGranted);
    } else if (message.term === state.term) {
      this.#receiveInTerm(from, message);
    }
    return HANDLED;
  }

  /** The change of role that a message leads to. */
  decide(message: RaftMessage, drew: boolean): void {
    const state = this.#state;
    const { role, id } = state;
    if (message.type === "TimeoutNow" && message.term === state.term) {
      const mayStart = (role === "follower" || role === "preCandidate") && state.mayCampaign;
      if (mayStart) this.#campaign.startElection(`${id} skips the pre-vote, as asked`);
    } else if (message.type === "PreVoteReply" && role === "preCandidate") {
      if (message.preVoteTerm === state.term + 1) this.#campaign.decidePreVote();
    } else if (message.type === "RequestVoteReply" && role === "candidate") {
      if (message.term === state.term) this.#campaign.decideElection();
    } else if (role === "leader" && drew && message.type !== "RequestVote") {
      this.#retire();
    }
  }

  persisted(sequence: number, drew: boolean): void {
    const state = this.#state;
    const { batch, id, term } = state;
    state.batch = null;
    state.durableSequence = sequence;
    state.durableIndex = Math.max(state.durableIndex, batch?.lastIndex ?? 0);
    if (state.role === "leader" && drew) this.#retire();
    if (state.role !== "candidate" || batch?.term !== term || state.votes.has(id)) return;
    this.#campaign.count(id, true);
    this.#onTurn("other", term, `${id} stores the new term and its own vote on disk.`);
    this.#campaign.decideElection();
  }

  install(snapshot: InstallSnapshot): void {
    const state = this.#state;
    const { lastIncludedIndex: index, lastIncludedTerm: term, configuration } = snapshot;
    if (state.role !== "follower") state.follow(null);
    state.log.startAfter({ index, term }, { index: snapshot.configurationIndex, configuration });
    state.changedFrom(1);
    state.commitIndex = index;
  }

  /** The trace's own record of the role and the term wins over what was derived. */
  correct(role: Role, term: number): void {
    const state = this.#state;
    if (role === state.role && term === state.term) return;
    if (term !== state.term) state.enterTerm(term);
    state.role = role;
    const name = role === "preCandidate" ? "pre-candidate" : role;
    const sentence = `${state.id} is now a ${name} in term ${term}.`;
    this.#onTurn(role === "leader" ? "won" : "other", term, sentence);
  }

  #judge(from: NodeId, request: PreVote | RequestVote): Receipt {
    const state = this.#state;
    const reason = state.refusalOf(request);
    if (reason === null && request.type === "RequestVote") {
      state.votedFor = from;
      if (state.role === "preCandidate") state.follow(null);
    }
    return { reason, isIgnored: false };
  }

  #receiveInTerm(from: NodeId, message: RaftMessage): void {
    const state = this.#state;
    if (state.role === "leader") {
      if (message.type !== "AppendEntriesReply" || !message.success) return;
      state.matches.set(from, Math.max(state.matches.get(from) ?? 0, message.matchIndex));
    } else if (message.type === "RequestVoteReply") {
      if (state.role === "candidate") this.#campaign.count(from, message.voteGranted);
    } else if (message.type === "AppendEntries" || message.type === "InstallSnapshot") {
      state.follow(from);
      state.silentTicks = 0;
      this.#hurriedLeft = 0;
      if (message.type === "AppendEntries") this.#append(message);
    }
  }

  #append({ prevLogIndex, prevLogTerm, entries, leaderCommit, term }: AppendEntries): void {
    const state = this.#state;
    if (!state.log.has(prevLogIndex, prevLogTerm)) return;
    const changed = state.log.merge(entries);
    if (changed !== null) state.changedFrom(changed);
    const known = Math.min(leaderCommit, prevLogIndex + entries.length);
    state.commitIndex = Math.max(state.commitIndex, known);
    if (prevLogTerm < term) {
      state.noopIndex ??= entries.find((entry) => entry.term === term)?.index ?? null;
    }
  }

  #timeoutCause(): string {
    const { id, role, leaderId, term } = this.#state;
    const short = this.#hurriedLeft > 0 ? "shortened " : "";
    if (role === "candidate") {
      return `${id} has no majority in term ${term} when its ${short}timer expires`;
    }
    if (role === "preCandidate") {
      return `${id} has too few pre-votes when its ${short}timer expires`;
    }
    if (leaderId !== null) return `${id} hears nothing from ${leaderId} until its timer expires`;
    return `${id}'s ${short}election timer expires`;
  }

  #retire(): void {
    this.#stepDown("is no longer a voter, and steps down as the leader");
  }

  #stepDown(predicate: string): void {
    const state = this.#state;
    state.follow(null);
    this.#onTurn("other", state.term + 1, `${state.id} ${predicate}.`);
  }
}
