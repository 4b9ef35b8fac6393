import type { NodeId } from "@quorate/wire";
import type { OrderedEvent } from "./causal-order.ts";
import type { EventStep } from "./episode-steps.ts";
import { joinByPhrase, toDelivery, type VerbPhrase, describeRefusal } from "./message-wording.ts";
import { isTransition } from "./trace-event.ts";

/**
 * One node's pre-vote requests and their replies. Playback explains recorded Raft events to the
 * user step by step, with a sentence for each step. This file merges the steps of a pre-vote
 * round into two: its requests, and its replies with their outcome.
 */
interface PreVoteRound {
  /** The step in which the round begins, with the sentence that introduces it. */
  readonly opening: EventStep;
  readonly term: number;
  /** How many times the pre-candidate has sent its requests. */
  tries: number;
  /** The latest request to each node. */
  readonly requests: Map<NodeId, EventStep>;
  /** Each node's latest reply, and its words in the summary, such as "would vote for it". */
  readonly replies: Map<NodeId, readonly [EventStep, VerbPhrase]>;
  /** The step that decided the round's outcome. If the round is undecided, its latest step. */
  lastStep: EventStep;
}

/**
 * Replaces each round of pre-votes, including its retries, with one step where it begins and one
 * where it ends. Replies that arrive after that are omitted.
 */
export function mergePreVoteSteps(
  orderedEvents: readonly OrderedEvent[],
  eventSteps: readonly EventStep[],
): EventStep[] {
  const stepByEvent = new Map(eventSteps.map((eventStep) => [eventStep.orderedEvent, eventStep]));
  const rounds: PreVoteRound[] = [];
  const roundByCandidate = new Map<NodeId, PreVoteRound>();
  const roundByEvent = new Map<OrderedEvent | null, PreVoteRound | undefined>();
  const startRound = (id: NodeId, sentence: string, lastStep: EventStep): PreVoteRound => {
    const round = {
      opening: { ...lastStep, step: { ...lastStep.step, sentence } },
      term: lastStep.orderedEvent.event.term,
      tries: 1,
      requests: new Map(),
      replies: new Map(),
      lastStep,
    };
    rounds.push(round);
    roundByCandidate.set(id, round);
    return round;
  };
  for (const orderedEvent of orderedEvents) {
    const { nodeId, before } = orderedEvent.event;
    const [eventStep, delivery] = [stepByEvent.get(orderedEvent), toDelivery(orderedEvent)];
    roundByEvent.set(orderedEvent, roundByCandidate.get(nodeId));
    if (eventStep === undefined) continue;
    if (isTransition(orderedEvent.event, "preVote")) {
      const round = before.role === "preCandidate" ? roundByCandidate.get(nodeId) : undefined;
      if (round === undefined) startRound(nodeId, eventStep.step.sentence, eventStep);
      else round.tries += 1;
    } else if (delivery?.message.type === "PreVote") {
      const { from, to, message } = delivery;
      let round = roundByEvent.get(orderedEvent.matchingEvent) ?? roundByCandidate.get(from);
      // If the sender's events were not recorded, no event marks the start of its round. So a
      // request with a different term starts a new round.
      if (round?.term !== message.term) {
        round = startRound(from, `${from} asks for pre-votes in term ${message.term}.`, eventStep);
      }
      round.requests.set(to, eventStep);
    } else if (!addToRound(roundByCandidate, eventStep)) continue;
    stepByEvent.delete(orderedEvent);
  }
  for (const step of rounds.flatMap(summarizeRound)) stepByEvent.set(step.orderedEvent, step);
  return orderedEvents.flatMap((orderedEvent) => stepByEvent.get(orderedEvent) ?? []);
}

/**
 * Adds `eventStep` to its round if the step is a pre-vote reply, or shows the pre-candidate
 * becoming a follower or a candidate. Returns false if `eventStep` must still be shown as a separate step.
 */
function addToRound(
  roundByCandidate: ReadonlyMap<NodeId, PreVoteRound>,
  eventStep: EventStep,
): boolean {
  const { nodeId, before, after } = eventStep.orderedEvent.event;
  const delivery = toDelivery(eventStep.orderedEvent);
  const round = roundByCandidate.get(delivery?.to ?? nodeId);
  if (delivery === null) {
    if (round === undefined || before.role !== "preCandidate") return false;
    if (after.role !== "follower" && !winsRound(eventStep)) return false;
  } else {
    const { from, to, message, receiveEvent } = delivery;
    if (message.type !== "PreVoteReply") return false;
    const isReplyAwaited =
      receiveEvent === null
        ? round?.lastStep.step.nodeId !== to
        : before.role === "preCandidate" && message.preVoteTerm === before.term + 1;
    if (round === undefined || !isReplyAwaited) return before.term === after.term;
    const phrase = message.voteGranted ? GRANT_PHRASE : describeRefusal(delivery, message, "");
    round.replies.set(from, [eventStep, phrase]);
  }
  round.lastStep = eventStep;
  return true;
}

function winsRound({ orderedEvent }: EventStep): boolean {
  return isTransition(orderedEvent.event, "candidate");
}

function endsCampaign({ event: { before, after } }: OrderedEvent): boolean {
  return before.role === "preCandidate" && after.role === "follower";
}

/**
 * Describes a granted pre-vote. A `VerbPhrase` has a singular and a plural form, which are the same
 * here.
 */
const GRANT_PHRASE: VerbPhrase = ["would vote for it", "would vote for it"];

function summarizeRound({
  opening,
  tries,
  requests,
  replies,
  lastStep,
}: PreVoteRound): EventStep[] {
  const retriesText = tries === 1 ? "" : ` It asks ${tries} times.`;
  const asking = withMessages(opening, opening.step.sentence + retriesText, [...requests.values()]);
  if (lastStep.orderedEvent === opening.orderedEvent) return [asking];
  if (replies.size === 0) return [asking, lastStep];
  const candidate = [...replies.values()][0]?.[0].step.message?.to;
  const repliesText = joinByPhrase([...replies].map(([from, [, phrase]]) => [from, phrase]));
  const endText = endsCampaign(lastStep.orderedEvent) ? ` ${candidate} ends its campaign.` : "";
  const outcomeText = winsRound(lastStep) ? ` ${lastStep.step.sentence}` : endText;
  const sentence = `${candidate}'s pre-vote is answered: ${repliesText}.${outcomeText}`;
  const replySteps = [...replies.values()].map(([step]) => step);
  return [asking, withMessages(lastStep, sentence, replySteps)];
}

function withMessages(
  { orderedEvent, step }: EventStep,
  sentence: string,
  merged: readonly EventStep[],
): EventStep {
  const messages = merged.flatMap((one) => one.step.message ?? []);
  return { orderedEvent, step: { ...step, sentence, message: messages[0] ?? null, messages } };
}
