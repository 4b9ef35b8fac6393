/*
 * The playback of an election shows it as a series of steps. Similar steps can be folded (merged)
 * into one, such as "n1 asks n2 and n3 for their votes". This file decides which steps can be
 * folded, and builds the sentence for the result.
 */
import type { OrderedEvent } from "./causal-order.ts";
import { type FoldRule, foldByClause, formatNodeNames, type EventStep } from "./episode-steps.ts";
import {
  joinByPhrase,
  describeAppend,
  describeEffect,
  type Delivery,
  toDelivery,
  type VerbPhrase,
  describeRefusal,
  tallyClause,
} from "./message-wording.ts";
import { isTransition } from "./trace-event.ts";

/**
 * Whether the event is a candidate persisting its own vote. Such an event needs no step in the
 * folded view, because the step in which the node becomes a candidate already mentions it.
 */
export function isOwnVotePersisted({ event }: OrderedEvent): boolean {
  const { before, after } = event;
  return (
    isTransition(event, "other") &&
    before.role === "candidate" &&
    after.role === "candidate" &&
    before.term === after.term
  );
}

/**
 * Returns the rule for folding this event's step with similar steps, or undefined if the step must
 * stay separate. The fact kind `turn` means that a node's state changed.
 */
export function electionFoldRule(orderedEvent: OrderedEvent): FoldRule | undefined {
  const { nodeId, fact } = orderedEvent.event;
  if (fact.kind === "turn" && fact.lostLeaderId !== undefined) {
    const lostLeaderPhrase = `lose their connections to the leader ${fact.lostLeaderId}`;
    return foldByClause(nodeId, (names) => `One after another, ${names} ${lostLeaderPhrase}`);
  }
  const delivery = toDelivery(orderedEvent);
  if (delivery === null) return undefined;
  const { from, to, message } = delivery;
  const { term } = message;
  if (message.type === "RequestVote") {
    return broadcastFoldRule(
      to,
      (names) => `${from} asks ${names} for their votes in term ${term}`,
    );
  }
  if (message.type === "AppendEntries") {
    const appendDescription = `${describeAppend(message)} as the leader of term ${term}`;
    return broadcastFoldRule(to, (names) => `${from} sends ${names} ${appendDescription}`);
  }
  return replyFoldRule(delivery);
}

/**
 * The rule for folding a reply. A reply is not folded if it is lost, or if it changes its
 * recipient's role or term.
 */
function replyFoldRule(delivery: Delivery): FoldRule | undefined {
  const { from, to, message, receiveEvent } = delivery;
  if (receiveEvent === null || describeEffect(receiveEvent) !== null) return undefined;
  if (message.type === "AppendEntriesReply" && message.success) {
    const storedPhrase = `have stored the log up to entry ${message.matchIndex}`;
    return foldByClause(from, (names) => `${names} tell ${to} that they ${storedPhrase}`);
  }
  if (message.type !== "RequestVoteReply") return undefined;
  if (!message.voteGranted) {
    const describeSteps = (eventSteps: readonly EventStep[]): string =>
      joinByPhrase(eventSteps.flatMap(voteRefusalPhrases));
    return { kind: `no votes for ${to} in term ${message.term}`, nodeId: from, describeSteps };
  }
  return {
    kind: `votes for ${to} in term ${message.term}`,
    nodeId: from,
    describeSteps: (eventSteps) =>
      `${formatNodeNames(eventSteps)} grant their votes to ${to}${tallyClause(receiveEvent, message)}`,
  };
}

function voteRefusalPhrases({ orderedEvent }: EventStep): (readonly [string, VerbPhrase])[] {
  const delivery = toDelivery(orderedEvent);
  if (delivery?.message.type !== "RequestVoteReply") return [];
  return [
    [delivery.from, describeRefusal(delivery, delivery.message, ` to vote for ${delivery.to}`)],
  ];
}

/**
 * The rule for folding the steps in which one node sends the same message to several nodes.
 * `clause` builds the sentence from the recipients' names. The recipients' reactions are appended.
 */
function broadcastFoldRule(to: string, clause: (names: string) => string): FoldRule {
  return {
    ...foldByClause(to, clause),
    describeSteps: (eventSteps) => {
      const outcomes = eventSteps.flatMap((eventStep) => {
        const outcome = describeOutcome(eventStep);
        return outcome === null ? [] : [[eventStep.foldRule?.nodeId ?? "", outcome] as const];
      });
      const names = formatNodeNames(eventSteps);
      if (outcomes.length === 0) return clause(names);
      return clause(names) + `; ${joinByPhrase(outcomes)}`.replace(`; ${names} `, ", and they ");
    },
  };
}

function describeOutcome({ orderedEvent: { event }, step }: EventStep): VerbPhrase | null {
  if (step.message?.verdict === "lost") return ["does not get it in time", "do not get it in time"];
  if (event.fact.kind !== "receive") return null;
  const { refusalReason } = event.fact;
  if (refusalReason === null) return describeEffect(event);
  return [`ignores it because ${refusalReason}`, `ignore it, each because ${refusalReason}`];
}
