import type { NodeId } from "@quorate/wire";
import type { Ordered } from "./causal-order.ts";
import type { Told } from "./episode-steps.ts";
import { byPredicate, passageOf, type Predicate, refusalOf } from "./message-wording.ts";
import { isTurn } from "./trace-event.ts";

interface Round {
  readonly opening: string;
  readonly term: number;
  /** How often its node has asked. */
  tries: number;
  /** The latest to each node. */
  readonly requests: Map<NodeId, Told>;
  readonly replies: Map<NodeId, Predicate>;
  /** The step that decided the round, or its latest one. */
  last: Told;
}

/** Replaces each round of pre-votes and its retries with one step, at its end, without late replies. */
export function withFoldedPreVotes(order: readonly Ordered[], all: readonly Told[]): Told[] {
  const toldAt = new Map(all.map((told) => [told.ordered, told]));
  const rounds: Round[] = [];
  const current = new Map<NodeId, Round>();
  const sentIn = new Map<Ordered | null, Round | undefined>();
  const open = (id: NodeId, opening: string, last: Told): Round => {
    const round = {
      opening,
      term: last.ordered.event.term,
      tries: 1,
      requests: new Map(),
      replies: new Map(),
      last,
    };
    rounds.push(round);
    current.set(id, round);
    return round;
  };
  for (const ordered of order) {
    const { nodeId, before } = ordered.event;
    const [told, passage] = [toldAt.get(ordered), passageOf(ordered)];
    sentIn.set(ordered, current.get(nodeId));
    if (told === undefined) continue;
    if (isTurn(ordered.event, "preVote")) {
      const round = before.role === "preCandidate" ? current.get(nodeId) : undefined;
      if (round === undefined) open(nodeId, told.step.sentence, told);
      else [round.tries, round.last] = [round.tries + 1, told];
    } else if (passage?.message.type === "PreVote") {
      const { from, to, message } = passage;
      let round = sentIn.get(ordered.partner) ?? current.get(from);
      // Without the sender's trace, a round is known only by its term.
      if (round?.term !== message.term) {
        round = open(from, `${from} asks for pre-votes in term ${message.term}.`, told);
      }
      round.requests.set(to, told);
    } else if (!takeResult(current, told)) continue;
    toldAt.delete(ordered);
  }
  for (const round of rounds) toldAt.set(round.last.ordered, stepOf(round));
  return order.flatMap((ordered) => toldAt.get(ordered) ?? []);
}

/** Adds a reply or the end of a campaign to its round. False if `told` stays a step of its own. */
function takeResult(current: ReadonlyMap<NodeId, Round>, told: Told): boolean {
  const { nodeId, before, after } = told.ordered.event;
  const passage = passageOf(told.ordered);
  const round = current.get(passage?.to ?? nodeId);
  if (passage === null) {
    if (round === undefined || !givesUp(told.ordered)) return false;
  } else {
    const { from, to, message, receipt } = passage;
    if (message.type !== "PreVoteReply") return false;
    const isAwaited =
      receipt === null
        ? round?.last.step.nodeId !== to
        : before.role === "preCandidate" && message.preVoteTerm === before.term + 1;
    if (round === undefined || !isAwaited) return before.term === after.term;
    round.replies.set(from, message.voteGranted ? AGREES : refusalOf(passage, message, ""));
  }
  round.last = told;
  return true;
}

function givesUp({ event: { before, after } }: Ordered): boolean {
  return before.role === "preCandidate" && after.role === "follower";
}

const AGREES: Predicate = ["would vote for it", "would vote for it"];

function stepOf({ opening, tries, requests, replies, last }: Round): Told {
  const retries = tries === 1 ? "" : ` It asks ${tries} times.`;
  const answers = replies.size === 0 ? "" : ` ${byPredicate([...replies])}.`;
  const end = givesUp(last.ordered) ? ` ${last.step.nodeId} ends its campaign.` : "";
  const sentence = opening + retries + answers + end;
  const messages = [...requests.values()].flatMap(({ step }) => step.message ?? []);
  const step = { ...last.step, sentence, message: messages[0] ?? null, messages };
  return { ordered: last.ordered, step };
}
