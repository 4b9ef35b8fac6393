import type { NodeId } from "@quorate/wire";
import type { OrderedEvent } from "./causal-order.ts";
import type { EventStep } from "./episode-steps.ts";
import { joinByPhrase, toDelivery, type VerbPhrase, describeRefusal } from "./message-wording.ts";
import { isTransition } from "./trace-event.ts";

/**
 * One node's pre-vote requests and their replies. Playback explains recorded Raft events to the
 * user step by step, with a sentence for each step. This file merges all the steps of a pre-vote
 * round into one.
 */
interface PreVoteRound {
  /** The sentence that introduces the round. */
  readonly openingSentence: string;
  readonly term: number;
  /** How many times the pre-candidate has sent its requests. */
  tries: number;
  /** The latest request to each node. */
  readonly requests: Map<NodeId, EventStep>;
  /** Each node's reply, worded for the summary, such as "would vote for it". */
  readonly replies: Map<NodeId, VerbPhrase>;
  /** The step that decided the round's outcome. If the round is undecided, its latest step. */
  lastStep: EventStep;
}

/**
 * Replaces each round of pre-votes, including its retries, with one summary step placed where the
 * round ends. Replies that arrive after that are omitted.
 */
export function mergePreVoteSteps(
  orderedEvents: readonly OrderedEvent[],
  eventSteps: readonly EventStep[],
): EventStep[] {
  const stepByEvent = new Map(eventSteps.map((eventStep) => [eventStep.orderedEvent, eventStep]));
  const rounds: PreVoteRound[] = [];
  const roundByCandidate = new Map<NodeId, PreVoteRound>();
  const roundByEvent = new Map<OrderedEvent | null, PreVoteRound | undefined>();
  const startRound = (id: NodeId, openingSentence: string, lastStep: EventStep): PreVoteRound => {
    const round = {
      openingSentence,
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
      else [round.tries, round.lastStep] = [round.tries + 1, eventStep];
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
  for (const round of rounds) stepByEvent.set(round.lastStep.orderedEvent, summarizeRound(round));
  return orderedEvents.flatMap((orderedEvent) => stepByEvent.get(orderedEvent) ?? []);
}

/**
 * Adds `eventStep` to its round if the step is a pre-vote reply, or shows the pre-candidate
 * becoming a follower again. Returns false if `eventStep` must still be shown as a separate step.
 */
function addToRound(
  roundByCandidate: ReadonlyMap<NodeId, PreVoteRound>,
  eventStep: EventStep,
): boolean {
  const { nodeId, before, after } = eventStep.orderedEvent.event;
  const delivery = toDelivery(eventStep.orderedEvent);
  const round = roundByCandidate.get(delivery?.to ?? nodeId);
  if (delivery === null) {
    if (round === undefined || !endsCampaign(eventStep.orderedEvent)) return false;
  } else {
    const { from, to, message, receiveEvent } = delivery;
    if (message.type !== "PreVoteReply") return false;
    const isReplyAwaited =
      receiveEvent === null
        ? round?.lastStep.step.nodeId !== to
        : before.role === "preCandidate" && message.preVoteTerm === before.term + 1;
    if (round === undefined || !isReplyAwaited) return before.term === after.term;
    round.replies.set(
      from,
      message.voteGranted ? GRANT_PHRASE : describeRefusal(delivery, message, ""),
    );
  }
  round.lastStep = eventStep;
  return true;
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
  openingSentence,
  tries,
  requests,
  replies,
  lastStep,
}: PreVoteRound): EventStep {
  const retriesText = tries === 1 ? "" : ` It asks ${tries} times.`;
  const repliesText = replies.size === 0 ? "" : ` ${joinByPhrase([...replies])}.`;
  const campaignEndText = endsCampaign(lastStep.orderedEvent)
    ? ` ${lastStep.step.nodeId} ends its campaign.`
    : "";
  const sentence = openingSentence + retriesText + repliesText + campaignEndText;
  const messages = [...requests.values()].flatMap(({ step }) => step.message ?? []);
  const step = { ...lastStep.step, sentence, message: messages[0] ?? null, messages };
  return { orderedEvent: lastStep.orderedEvent, step };
}
