import type { NodeId } from "@quorate/wire";
import type { Ordered } from "./causal-order.ts";
import type { Told } from "./episode-steps.ts";
import { byPredicate, passageOf, type Predicate, refusalOf } from "./message-wording.ts";
import { isTurn } from "./trace-event.ts";

interface Round {
  readonly opening: string;
  readonly requests: Told[];
  readonly replies: Map<NodeId, Predicate>;
  /** The step that decided the round, or its latest one. */
  last: Told;
}

/** Replaces each round of pre-votes with one step, at its end. Late replies are left out. */
export function withFoldedPreVotes(order: readonly Ordered[], all: readonly Told[]): Told[] {
  const toldAt = new Map(all.map((told) => [told.ordered, told]));
  const rounds: Round[] = [];
  const current = new Map<NodeId, Round>();
  const sentIn = new Map<Ordered | null, Round | undefined>();
  const open = (id: NodeId, opening: string, last: Told): Round => {
    const round = { opening, requests: [], replies: new Map(), last };
    rounds.push(round);
    current.set(id, round);
    return round;
  };
  for (const ordered of order) {
    const { nodeId, before, after } = ordered.event;
    const [told, passage] = [toldAt.get(ordered), passageOf(ordered)];
    sentIn.set(ordered, current.get(nodeId));
    if (told === undefined) continue;
    if (isTurn(ordered.event, "preVote")) open(nodeId, told.step.sentence, told);
    else if (passage?.message.type === "PreVote") {
      const { from, to, message } = passage;
      let round = sentIn.get(ordered.partner) ?? current.get(from);
      // Without the sender's trace, only a repeated request shows that a new round has begun.
      if (round?.requests.every(({ step }) => step.message?.to !== to) !== true) {
        round = open(from, `${from} asks for pre-votes in term ${message.term}.`, told);
      }
      round.requests.push(told);
    } else if (passage?.message.type === "PreVoteReply" && before.term === after.term) {
      const { from, to, message, receipt } = passage;
      const round = current.get(to);
      const isAwaited =
        receipt === null
          ? round?.last.step.nodeId !== to
          : before.role === "preCandidate" && message.preVoteTerm === before.term + 1;
      if (round !== undefined && isAwaited) {
        round.replies.set(from, message.voteGranted ? AGREES : refusalOf(passage, message, ""));
        round.last = told;
      }
    } else continue;
    toldAt.delete(ordered);
  }
  for (const round of rounds) toldAt.set(round.last.ordered, stepOf(round));
  return order.flatMap((ordered) => toldAt.get(ordered) ?? []);
}

const AGREES: Predicate = ["would vote for it", "would vote for it"];

function stepOf({ opening, requests, replies, last }: Round): Told {
  const sentence = replies.size === 0 ? opening : `${opening} ${byPredicate([...replies])}.`;
  const messages = requests.flatMap(({ step }) => step.message ?? []);
  const step = { ...last.step, sentence, message: messages[0] ?? null, messages };
  return { ordered: last.ordered, step };
}
