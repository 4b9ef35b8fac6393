import type { NodeId } from "@quorate/wire";
import type { LinkCut } from "../cluster/health/link-cuts.ts";
import { causalOrder, type OrderedEvent } from "./causal-order.ts";
import { electionFoldRule, isOwnVotePersisted } from "./election-folds.ts";
import type { Episode, Step } from "./episode.ts";
import { involvedNodes, buildSteps } from "./episode-steps.ts";
import { foldSteps, dropUnansweredSends } from "./folded-steps.ts";
import { electionClause, messageStep, type Delivery } from "./message-wording.ts";
import { mergePreVoteSteps } from "./pre-vote-rounds.ts";
import { isMessageEvent, isTransition, type TraceEvent, type Traces } from "./trace-event.ts";
import { TraceCoverage } from "./trace-gaps.ts";

/** How long after an election ends a node may learn the result, and still be shown as taking part. */
const RESULT_WINDOW_MS = 1000;
/** A pause of at least this length, with no message in flight, separates two election attempts. */
const ATTEMPT_GAP_MIN_MS = 50;
/**
 * The dashboard replays an election step by step. Without a quorum, voting repeats indefinitely, so
 * the replay shows only this many steps from the start and from the end.
 */
const FIRST_STEPS_SHOWN = 40;
const LAST_STEPS_SHOWN = 120;

/** All rounds of voting between one leader and the next. */
export interface Election {
  /** The last earlier term that is known to have had a leader, or 0. */
  readonly previousLeaderTerm: number;
  /** The term that was won. Infinity while nobody has won. */
  readonly term: number;
  readonly winner: NodeId | null;
}

/**
 * Lists one election for each term with a known leader, oldest first. A final element without a
 * winner stands for any election that is still in progress.
 */
export function findElections({ records }: Traces): Election[] {
  const leaders = new Map<number, NodeId>();
  for (const event of records.flatMap(({ electionEvents }) => electionEvents)) {
    if (event.after.role === "leader") leaders.set(event.after.term, event.nodeId);
    if (isMessageEvent(event) && event.fact.kind === "receive") {
      const { message, peer } = event.fact;
      if (message.type === "AppendEntries") leaders.set(message.term, peer);
    }
  }
  const terms = [...[...leaders.keys()].sort((a, b) => a - b), Infinity];
  return terms.map((term, at) => ({
    previousLeaderTerm: terms[at - 1] ?? 0,
    term,
    winner: leaders.get(term) ?? null,
  }));
}

/**
 * Builds the dashboard's step-by-step replay of an election, called an episode. The input is the
 * nodes' traces: their recordings of Raft events. Returns null if no trace shows a campaign.
 *
 * Each event's `fact` says what happened. A fact of kind `turn` is a state change, such as becoming
 * a candidate.
 *
 * In the result, `foldedSteps` is a shorter version of `steps` that merges ("folds") similar steps,
 * such as those of one broadcast. `atMs` is on the nodes' clocks.
 */
export function electionEpisode(
  traces: Traces,
  election: Election,
  cuts: readonly LinkCut[] = [],
): Episode | null {
  const isInElection = ({ term }: TraceEvent): boolean =>
    term > election.previousLeaderTerm && term <= election.term;
  const eventsByNode = new Map(
    traces.records.map((one) => [one.nodeId, one.electionEvents.filter(isInElection)]),
  );
  const { order: mergedEvents, shifts } = causalOrder(eventsByNode, traces.records);
  const orderedEvents = dropEventsAfterElection(dropEarlierAttempts(mergedEvents), election);
  if (!orderedEvents.some(({ event }) => isCampaign(event))) return null;
  const coverage = new TraceCoverage(traces, "election", orderedEvents, shifts);
  const eventSteps = buildSteps(orderedEvents, coverage.uninvolvedStates(), (orderedEvent) =>
    orderedEvent.event.fact.kind === "turn"
      ? [{ sentence: orderedEvent.event.fact.sentence, message: null }]
      : messageStep(
          orderedEvent,
          coverage,
          (delivery) =>
            isRedundantSend(delivery, orderedEvent, orderedEvents, coverage)
              ? null
              : electionClause(delivery),
          cuts,
        ),
  ).map((one) => ({
    ...one,
    foldRule: electionFoldRule(one.orderedEvent),
    isImplied: isOwnVotePersisted(one.orderedEvent),
  }));
  const steps = eventSteps.map(({ step }) => step);
  const reducedSteps = mergePreVoteSteps(orderedEvents, dropUnansweredSends(eventSteps, coverage));
  const nodes = involvedNodes(orderedEvents);
  return {
    kind: "election",
    title: electionTitle(election, orderedEvents),
    atMs:
      orderedEvents.find(({ event }) => isTransition(event, "won"))?.atMs ??
      orderedEvents[0]?.atMs ??
      0,
    nodes,
    steps: omitMiddleSteps(steps),
    foldedSteps: omitMiddleSteps(foldSteps(orderedEvents, reducedSteps, steps[0]?.statesBefore)),
    gaps: coverage.findGaps(nodes),
  };
}

function isCampaign({ fact }: TraceEvent): boolean {
  if (fact.kind === "turn") return fact.transitionKind !== "other";
  return "message" in fact && fact.message.type.includes("Vote");
}

/**
 * Whether to hide an AppendEntries or AppendEntriesReply that has a send event but no receive
 * event. Only a few of these events are kept from each node's trace, so the message may well have
 * arrived. The send is therefore shown only if no other message of its type is shown from that
 * sender to that receiver.
 */
function isRedundantSend(
  { message, receiveEvent, from, to }: Delivery,
  orderedEvent: OrderedEvent,
  orderedEvents: readonly OrderedEvent[],
  coverage: TraceCoverage,
): boolean {
  if (receiveEvent !== null || !message.type.startsWith("AppendEntries")) return false;
  const isSameTypeOnLink = (
    { event }: OrderedEvent,
    nodeId: NodeId,
    kind: string,
    peer: NodeId,
  ): boolean =>
    event.nodeId === nodeId &&
    isMessageEvent(event) &&
    event.fact.kind === kind &&
    event.fact.peer === peer &&
    event.fact.message.type === message.type;
  if (orderedEvents.find((one) => isSameTypeOnLink(one, from, "send", to)) !== orderedEvent) {
    return true;
  }
  const isReceiverTraced = coverage.covers(to, orderedEvent.atMs, orderedEvent.atMs);
  return (
    isReceiverTraced && orderedEvents.some((one) => isSameTypeOnLink(one, to, "receive", from))
  );
}

/**
 * Drops the earlier election attempts that failed to depose the old leader. An attempt is kept or
 * dropped as a whole.
 */
function dropEarlierAttempts(orderedEvents: readonly OrderedEvent[]): readonly OrderedEvent[] {
  const lastFailureIndex = orderedEvents.findLastIndex(
    ({ event }) => event.leaderSurvived === true,
  );
  if (lastFailureIndex < 0) return orderedEvents;
  const attemptStarts: number[] = [];
  let inFlight = 0;
  for (const [at, { event, matchingEvent, atMs }] of orderedEvents.entries()) {
    const isQuiet =
      inFlight === 0 && atMs - (orderedEvents[at - 1]?.atMs ?? -Infinity) >= ATTEMPT_GAP_MIN_MS;
    if (isQuiet && startsAttempt(event)) attemptStarts.push(at);
    if (matchingEvent !== null) inFlight += event.fact.kind === "send" ? 1 : -1;
  }
  return orderedEvents.slice(
    attemptStarts.find((at) => at > lastFailureIndex) ?? attemptStarts.at(-1),
  );
}

/**
 * Whether the event can start an election attempt: the node acts on its own, and not in reply to
 * another node.
 */
function startsAttempt(event: TraceEvent): boolean {
  const { fact, before } = event;
  if (isMessageEvent(event)) {
    return fact.kind === "send" && event.fact.message.type === "TimeoutNow";
  }
  return (
    isTransition(event, "lostLeader") || isTransition(event, "preVote") || before.role === "leader"
  );
}

function dropEventsAfterElection(
  orderedEvents: readonly OrderedEvent[],
  { term, winner }: Election,
): OrderedEvent[] {
  const isWinnerAppend = ({ event }: OrderedEvent): boolean =>
    isMessageEvent(event) &&
    event.fact.message.type === "AppendEntries" &&
    event.fact.message.term === term;
  const electionEnd =
    orderedEvents.find(({ event }) => isTransition(event, "committed")) ??
    orderedEvents.find(isWinnerAppend);
  if (winner === null || electionEnd === undefined) return [...orderedEvents];
  // Once the new leader has committed its first entry, only the followers' first exchanges with it
  // are still relevant.
  const lastRelevant = orderedEvents.findLast(
    (one) =>
      one === electionEnd ||
      (one.atMs <= electionEnd.atMs + RESULT_WINDOW_MS && isInNewTermOrAtLeader(one, term)),
  );
  const kept = orderedEvents.slice(0, orderedEvents.indexOf(lastRelevant ?? electionEnd) + 1);
  for (const { matchingEvent } of orderedEvents.slice(kept.length)) {
    if (matchingEvent !== null) matchingEvent.matchingEvent = null;
  }
  return kept;
}

/** Whether the event's node is in the winner's `term` after the event, or was a leader before it. */
function isInNewTermOrAtLeader({ event }: OrderedEvent, term: number): boolean {
  return event.after.term === term || event.before.role === "leader";
}

function electionTitle({ term, winner }: Election, orderedEvents: readonly OrderedEvent[]): string {
  if (winner === null) return "An election without a winner so far";
  const events = orderedEvents.map(({ event }) => event);
  const requests = events.filter(isMessageEvent).map(({ fact }) => fact.message);
  const isHandOver = requests.some(
    (one) => one.type === "RequestVote" && one.term === term && one.leadershipTransfer,
  );
  const failedCandidacies = events.filter(
    (event) => isTransition(event, "candidate") && event.term < term,
  );
  const isSplit =
    new Set(failedCandidacies.map((event) => event.term)).size < failedCandidacies.length;
  const splitVoteSuffix = isSplit ? " after a split vote" : "";
  return `${winner} wins term ${term}${isHandOver ? " by a hand-over" : splitVoteSuffix}`;
}

function omitMiddleSteps(steps: readonly Step[]): readonly Step[] {
  const omitted = steps.slice(FIRST_STEPS_SHOWN, -LAST_STEPS_SHOWN);
  const last = omitted.at(-1);
  if (last === undefined || omitted.length < 10) return steps;
  const sentence = `The next ${omitted.length} steps of this long election are left out.`;
  return [
    ...steps.slice(0, FIRST_STEPS_SHOWN),
    { ...last, sentence, message: null, messages: [] },
    ...steps.slice(-LAST_STEPS_SHOWN),
  ];
}
