import type { NodeId, PreVoteReply, RequestVoteReply } from "@quorate/wire";
import type { LinkCut } from "../cluster/health/link-cuts.ts";
import { formatList } from "../output/format-list.ts";
import type { OrderedEvent } from "./causal-order.ts";
import type { StepMessage } from "./episode.ts";
import type { StepContent } from "./episode-steps.ts";
import type { AppendEntriesSummary, MessageFact, Message, TraceEvent } from "./trace-event.ts";
import { messageEndpoints, isMessageEvent } from "./trace-event.ts";
import type { TraceCoverage } from "./trace-gaps.ts";

/** One message, with its send and receive events where the traces show them. */
export interface Delivery {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly message: Message;
  readonly sendEvent: TraceEvent<MessageFact> | null;
  readonly receiveEvent: TraceEvent<MessageFact> | null;
}

/**
 * Combines a send or receive event with the other node's event for the same message, if a trace has
 * that event. Returns null if the event is not about a message.
 */
export function toDelivery({ event, matchingEvent }: OrderedEvent): Delivery | null {
  if (!isMessageEvent(event)) return null;
  const partnerEvent =
    matchingEvent !== null && isMessageEvent(matchingEvent.event) ? matchingEvent.event : null;
  const [sendEvent, receiveEvent] =
    event.fact.kind === "send" ? [event, partnerEvent] : [partnerEvent, event];
  return {
    ...messageEndpoints(event),
    message: event.fact.message,
    sendEvent: sendEvent,
    receiveEvent: receiveEvent,
  };
}

/**
 * Builds the playback step for a message. The step is placed at the receive event, or at the send
 * event if no trace shows the message arriving.
 * @param describe - describes the message and its effect on the recipient
 */
export function messageStep(
  ordered: OrderedEvent,
  coverage: TraceCoverage,
  describe: (delivery: Delivery) => string | null,
  cutLinks: readonly LinkCut[] = [],
): StepContent[] {
  const { event, matchingEvent, atMs } = ordered;
  const delivery = toDelivery(ordered);
  if (delivery === null || !isMessageEvent(event)) return [];
  const { kind, message, isPeerDown } = event.fact;
  if (kind === "send" && matchingEvent !== null) return [];
  const { from, to, receiveEvent } = delivery;
  const clause = describe(delivery);
  if (clause === null) return [];
  const stepMessage = { from, to, label: messageLabel(message), verdict: classifyMessage(message) };
  if (receiveEvent !== null) return [{ sentence: `${clause}.`, message: stepMessage }];
  const isLost = coverage.coversArrival(to, atMs);
  let outcomeClause = `; no trace shows whether it arrives`;
  if (isLost) outcomeClause = `, but ${describeLoss(stepMessage, cutLinks)}`;
  else if (isPeerDown) outcomeClause = `, although it has lost its connection to ${to}`;
  const verdict = isLost || isPeerDown ? "lost" : stepMessage.verdict;
  return [{ sentence: `${clause}${outcomeClause}.`, message: { ...stepMessage, verdict } }];
}

function describeLoss({ from, to }: LinkCut, cutLinks: readonly LinkCut[]): string {
  return cutLinks.some((cut) => cut.from === from && cut.to === to)
    ? "that link is reported as cut"
    : `${to}'s trace does not show it arriving in time`;
}

function messageLabel(message: Message): string {
  switch (message.type) {
    case "PreVoteReply":
      return message.voteGranted ? "would vote" : "would not";
    case "RequestVoteReply":
      return message.voteGranted ? "vote" : "no vote";
    case "AppendEntriesReply":
      return message.success ? `stored ${message.matchIndex}` : "rejected";
    default:
      return message.type;
  }
}

export function classifyMessage(message: Message): StepMessage["verdict"] {
  if ("voteGranted" in message) return message.voteGranted ? "granted" : "refused";
  if ("success" in message) return message.success ? "granted" : "refused";
  return "request";
}

/** Describes a message of an election and its effect on the recipient. */
export function electionClause(delivery: Delivery): string {
  const { from, to, message, receiveEvent } = delivery;
  switch (message.type) {
    case "PreVote":
      return `${from} asks ${to} for its pre-vote in term ${message.term}`;
    case "RequestVote": {
      const requestClause = `${from} asks ${to} for its vote in term ${message.term}`;
      const reason = receiveEvent?.fact.refusalReason ?? null;
      return reason === null
        ? `${requestClause}${effectClause(receiveEvent)}`
        : `${requestClause}, and ${to} ignores the request because ${reason}`;
    }
    case "PreVoteReply":
    case "RequestVoteReply":
      return voteClause(delivery, message);
    case "TimeoutNow":
      return `${from} hands over its leadership: it tells ${to} to start an election at once`;
    case "AppendEntries":
      return `${from} sends ${to} ${describeAppend(message)} as the leader of term ${message.term}${effectClause(receiveEvent)}`;
    case "AppendEntriesReply":
      return `${appendReplyClause(delivery, message)}${effectClause(receiveEvent)}`;
    default:
      return `${from} sends ${to} ${message.type} in term ${message.term}${effectClause(receiveEvent)}`;
  }
}

export function describeAppend({ prevLogIndex, lastIndex }: AppendEntriesSummary): string {
  return lastIndex === prevLogIndex ? "a heartbeat" : entriesText(prevLogIndex + 1, lastIndex);
}

export function entriesText(first: number, last: number): string {
  return first === last ? `entry ${first}` : `entries ${first} to ${last}`;
}

function appendReplyClause(
  { from, to }: Delivery,
  reply: Extract<Message, { type: "AppendEntriesReply" }>,
): string {
  if (reply.success) {
    return `${from} tells ${to} that it has stored the log up to entry ${reply.matchIndex}`;
  }
  const rejectionPrefix = `${from} rejects ${to}'s AppendEntries because`;
  if (reply.conflictIndex === 0) return `${rejectionPrefix} it is already in term ${reply.term}`;
  return reply.conflictTerm === null
    ? `${rejectionPrefix} its log ends at entry ${reply.conflictIndex - 1}`
    : `${rejectionPrefix} its entry ${reply.prevLogIndex} is from another term, ${reply.conflictTerm}`;
}

type VoteReply = PreVoteReply | RequestVoteReply;

/** A verb phrase in its forms for one node and for several. */
export type VerbPhrase = readonly [singular: string, plural: string];

/**
 * Groups the nodes that share a verb phrase, and joins the groups. For example: "n1 and n2 move to
 * term 3; n4 steps down".
 */
export function joinByPhrase(nodes: readonly (readonly [NodeId, VerbPhrase])[]): string {
  return [...Map.groupBy(nodes, ([, [singular]]) => singular)]
    .map(
      ([singular, nodesWithPhrase]) =>
        `${formatList(nodesWithPhrase.map(([id]) => id).sort())} ${nodesWithPhrase[1]?.[1][1] ?? singular}`,
    )
    .join("; ");
}

function voteClause(delivery: Delivery, reply: VoteReply): string {
  const { from, to, receiveEvent } = delivery;
  const voteKind = reply.type === "PreVoteReply" ? "pre-vote" : "vote";
  if (reply.voteGranted) {
    return `${from} grants its ${voteKind} to ${to}${tallyClause(receiveEvent, reply)}`;
  }
  const [refusalPhrase] = describeRefusal(delivery, reply, ` ${to} its ${voteKind}`);
  return `${from} ${refusalPhrase}${effectClause(receiveEvent)}`;
}

export function describeRefusal(
  { sendEvent }: Delivery,
  reply: VoteReply,
  textAfterVerb: string,
): VerbPhrase {
  const isVoterTermAhead = reply.type === "PreVoteReply" && reply.term >= reply.preVoteTerm;
  const reason =
    sendEvent?.fact.refusalReason ??
    (isVoterTermAhead ? `it is already in term ${reply.term}` : null);
  return reason === null
    ? [`refuses${textAfterVerb}`, `refuse${textAfterVerb}`]
    : [
        `refuses${textAfterVerb} because ${reason}`,
        `refuse${textAfterVerb}, each because ${reason}`,
      ];
}

/**
 * Describes what a granted vote means to the candidate. For example: ", which now has 2 of the 3
 * that it needs".
 */
export function tallyClause(receiveEvent: TraceEvent | null, reply: VoteReply): string {
  if (receiveEvent === null) return "";
  const { role, term, votes } = receiveEvent.after;
  const isCandidateStillWaiting =
    reply.type === "PreVoteReply"
      ? role === "preCandidate" && term + 1 === reply.preVoteTerm
      : role === "candidate" && term === reply.term;
  if (isCandidateStillWaiting) {
    if (votes === null) return "";
    return `, which now has ${votes.from.length} of the ${votes.needed} that it needs`;
  }
  return `, which is ${role === "leader" ? "already the leader" : "no longer waiting for it"}`;
}

/** How a message changed its recipient's role or term. */
export function describeEffect({ before, after }: TraceEvent): VerbPhrase | null {
  if (before.role !== "follower" && after.role === "follower") {
    return before.role === "leader"
      ? ["steps down", "step down"]
      : ["ends its own campaign", "end their own campaigns"];
  }
  const { term } = after;
  return before.term < term ? [`moves to term ${term}`, `move to term ${term}`] : null;
}

function effectClause(receiveEvent: TraceEvent | null): string {
  if (receiveEvent === null) return "";
  const effect = describeEffect(receiveEvent);
  return effect === null ? "" : `, and ${receiveEvent.nodeId} ${effect[0]}`;
}
