/* Which steps of an election are alike, and the sentence for several of them. */
import type { Ordered } from "./causal-order.ts";
import { type Alike, alikeBy, namesOf, type Told } from "./episode-steps.ts";
import {
  byPredicate,
  contentOf,
  effectOf,
  type Passage,
  passageOf,
  type Predicate,
  refusalOf,
  tallyOf,
} from "./message-wording.ts";
import { isTurn } from "./trace-event.ts";

/** A candidate's storing of its own vote, which its candidacy announces. */
export function isImplied({ event }: Ordered): boolean {
  const { before, after } = event;
  return (
    isTurn(event, "other") &&
    before.role === "candidate" &&
    after.role === "candidate" &&
    before.term === after.term
  );
}

export function alikeInElection(ordered: Ordered): Alike | undefined {
  const { nodeId, fact } = ordered.event;
  if (fact.kind === "turn" && fact.lost !== undefined) {
    const predicate = `lose their connections to the leader ${fact.lost}`;
    return alikeBy(nodeId, (names) => `One after another, ${names} ${predicate}`);
  }
  const passage = passageOf(ordered);
  if (passage === null) return undefined;
  const { from, to, message } = passage;
  const { term } = message;
  if (message.type === "RequestVote") {
    return broadcast(to, (names) => `${from} asks ${names} for their votes in term ${term}`);
  }
  if (message.type === "AppendEntries") {
    const what = `${contentOf(message)} as the leader of term ${term}`;
    return broadcast(to, (names) => `${from} sends ${names} ${what}`);
  }
  return alikeReply(passage);
}

/** A reply that is lost, or that changes its recipient's role or term, stays a step of its own. */
function alikeReply(passage: Passage): Alike | undefined {
  const { from, to, message, receipt } = passage;
  if (receipt === null || effectOf(receipt) !== null) return undefined;
  if (message.type === "AppendEntriesReply" && message.success) {
    const stored = `have stored the log up to entry ${message.matchIndex}`;
    return alikeBy(from, (names) => `${names} tell ${to} that they ${stored}`);
  }
  if (message.type !== "RequestVoteReply") return undefined;
  if (!message.voteGranted) {
    const clause = (all: readonly Told[]): string => byPredicate(all.flatMap(refusalIn));
    return { kind: `no votes for ${to} in term ${message.term}`, nodeId: from, clause };
  }
  return {
    kind: `votes for ${to} in term ${message.term}`,
    nodeId: from,
    clause: (all) => `${namesOf(all)} grant their votes to ${to}${tallyOf(receipt, message)}`,
  };
}

function refusalIn({ ordered }: Told): (readonly [string, Predicate])[] {
  const passage = passageOf(ordered);
  if (passage?.message.type !== "RequestVoteReply") return [];
  return [[passage.from, refusalOf(passage, passage.message, ` to vote for ${passage.to}`)]];
}

function broadcast(to: string, clause: (names: string) => string): Alike {
  return {
    ...alikeBy(to, clause),
    clause: (all) => {
      const fates = all.flatMap((told) => {
        const fate = fateOf(told);
        return fate === null ? [] : [[told.alike?.nodeId ?? "", fate] as const];
      });
      const names = namesOf(all);
      if (fates.length === 0) return clause(names);
      return clause(names) + `; ${byPredicate(fates)}`.replace(`; ${names} `, ", and they ");
    },
  };
}

function fateOf({ ordered: { event }, step }: Told): Predicate | null {
  if (step.message?.verdict === "lost") return ["does not get it in time", "do not get it in time"];
  if (event.fact.kind !== "receive") return null;
  const { reason } = event.fact;
  if (reason === null) return effectOf(event);
  return [`ignores it because ${reason}`, `ignore it, each because ${reason}`];
}
