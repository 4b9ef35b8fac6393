import type { NodeId } from "@quorate/wire";
import { listed } from "./listed.ts";
import { votersOf } from "./shadow-log.ts";
import type { ShadowState } from "./shadow-state.ts";
import type { Turn } from "./trace-event.ts";

/** Receives a turn of the election for `term`, after the state has changed. */
export type OnTurn = (turn: Turn["turn"], term: number, sentence: string, lost?: NodeId) => void;

/** A node's own campaign, from its pre-vote to its result, with a sentence for each turn. */
export class ShadowCampaign {
  readonly #state: ShadowState;
  readonly #onTurn: OnTurn;

  constructor(state: ShadowState, onTurn: OnTurn) {
    this.#state = state;
    this.#onTurn = onTurn;
  }

  startPreVote(cause: string): void {
    const state = this.#state;
    const starts = state.role === "preCandidate" ? "repeats its" : "starts a";
    state.follow(null);
    // A learner's timer expires too, with no consequence.
    if (!state.mayCampaign) return;
    state.role = "preCandidate";
    state.votes.set(state.id, true);
    const term = state.term + 1;
    this.#onTurn("preVote", term, `${cause}, so it ${starts} pre-vote for term ${term}.`);
    this.decidePreVote();
  }

  decidePreVote(): void {
    const state = this.#state;
    if (!this.#hasWon()) {
      this.#giveUpIfLost(state.term + 1, "pre-votes");
    } else if (state.mayCampaign) {
      this.startElection(`${state.id} has a majority of pre-votes`);
    } else {
      state.follow(null);
      this.#onTurn("other", state.term + 1, `${state.id} ends its campaign and stays a follower.`);
    }
  }

  startElection(cause: string): void {
    const state = this.#state;
    state.enterTerm(state.term + 1);
    state.role = "candidate";
    state.votedFor = state.id;
    const sentence = `${cause}: it becomes a candidate in term ${state.term} and votes for itself, which counts once it is on disk.`;
    this.#onTurn("candidate", state.term, sentence);
  }

  decideElection(): void {
    const state = this.#state;
    const { id, term, log } = state;
    if (!this.#hasWon()) {
      this.#giveUpIfLost(term, "votes");
      return;
    }
    const voters = state.snapshot().votes?.from ?? [];
    state.follow(id);
    state.role = "leader";
    state.noopIndex = log.lastIndex + 1;
    log.append(state.noopIndex, term);
    const votes = `the vote${voters.length === 1 ? "" : "s"} of ${listed(voters)}`;
    const sentence = `${id} wins term ${term} with ${votes}, and appends an empty entry ${state.noopIndex}.`;
    this.#onTurn("won", term, sentence);
  }

  #hasWon(): boolean {
    const { log, votes } = this.#state;
    return log.hasQuorum((id) => votes.get(id) === true);
  }

  #giveUpIfLost(term: number, what: string): void {
    const state = this.#state;
    if (state.log.hasQuorum((id) => state.votes.get(id) !== false)) return;
    state.follow(null);
    const sentence = `${state.id} can no longer get a majority of ${what}, and is a follower again.`;
    this.#onTurn("other", term, sentence);
  }

  count(from: NodeId, granted: boolean): void {
    const { log, votes } = this.#state;
    if (!votersOf(log.configuration).includes(from)) return;
    votes.set(from, granted || votes.get(from) === true);
  }
}
