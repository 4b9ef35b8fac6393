import type { NodeId, PreVoteReply, RequestVoteReply } from "@quorate/wire";
import type { LinkCut } from "../cluster/health/link-cuts.ts";
import type { Ordered } from "./causal-order.ts";
import type { StepMessage } from "./episode.ts";
import type { Wording } from "./episode-steps.ts";
import type { Append, Exchanged, Message, TraceEvent } from "./trace-event.ts";
import { endsOf, isExchange } from "./trace-event.ts";
import type { Coverage } from "./trace-gaps.ts";

/** A message that is missing from this much of its recipient's trace is drawn as lost. */
const LOST_AFTER_MS = 100;

/** One message, with the ends that the traces show. */
export interface Passage {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly message: Message;
  readonly send: TraceEvent<Exchanged> | null;
  readonly receipt: TraceEvent<Exchanged> | null;
}

/**
 * The step for a message: at its receipt, or at its send if no trace shows it arriving.
 *
 * @param clauseOf - what the message says, and what its recipient made of it
 */
export function messageStep(
  { event, partner, atMs }: Ordered,
  coverage: Coverage,
  clauseOf: (passage: Passage) => string | null,
  cuts: readonly LinkCut[] = [],
): Wording[] {
  if (!isExchange(event)) return [];
  const { kind, message, isPeerDown } = event.fact;
  if (kind === "send" && partner !== null) return [];
  const { from, to } = endsOf(event);
  const other = partner !== null && isExchange(partner.event) ? partner.event : null;
  const [send, receipt] = kind === "send" ? [event, null] : [other, event];
  const clause = clauseOf({ from, to, message, send, receipt });
  if (clause === null) return [];
  const drawn = { from, to, label: labelOf(message), verdict: verdictOf(message) };
  if (receipt !== null) return [{ sentence: `${clause}.`, message: drawn }];
  const isMissed = coverage.covers(to, atMs, atMs + LOST_AFTER_MS);
  let fate = `; no trace shows whether it arrives`;
  if (isMissed) fate = `, but ${whyMissed(drawn, cuts)}`;
  else if (isPeerDown) fate = `, although it has lost its connection to ${to}`;
  const verdict = isMissed || isPeerDown ? "lost" : drawn.verdict;
  return [{ sentence: `${clause}${fate}.`, message: { ...drawn, verdict } }];
}

function whyMissed({ from, to }: LinkCut, cuts: readonly LinkCut[]): string {
  return cuts.some((cut) => cut.from === from && cut.to === to)
    ? "that link is reported as cut"
    : `${to}'s trace does not show it arriving in time`;
}

function labelOf(message: Message): string {
  switch (message.type) {
    case "PreVoteReply":
      return message.voteGranted ? "pre-vote" : "no pre-vote";
    case "RequestVoteReply":
      return message.voteGranted ? "vote" : "no vote";
    case "AppendEntriesReply":
      return message.success ? `stored ${message.matchIndex}` : "rejected";
    default:
      return message.type;
  }
}

function verdictOf(message: Message): StepMessage["verdict"] {
  if ("voteGranted" in message) return message.voteGranted ? "granted" : "refused";
  if ("success" in message) return message.success ? "granted" : "refused";
  return "request";
}

/** What a message of an election says, and what its recipient made of it. */
export function electionClause(passage: Passage): string {
  const { from, to, message, receipt } = passage;
  switch (message.type) {
    case "PreVote":
      return `${from} asks ${to} for its pre-vote in term ${message.term}`;
    case "RequestVote": {
      const asks = `${from} asks ${to} for its vote in term ${message.term}`;
      const reason = receipt?.fact.reason ?? null;
      return reason === null
        ? `${asks}${changeOf(receipt)}`
        : `${asks}, and ${to} ignores the request because ${reason}`;
    }
    case "PreVoteReply":
    case "RequestVoteReply":
      return voteClause(passage, message);
    case "TimeoutNow":
      return `${from} hands over its leadership: it tells ${to} to start an election at once`;
    case "AppendEntries":
      return `${from} sends ${to} ${contentOf(message)} as the leader of term ${message.term}${changeOf(receipt)}`;
    case "AppendEntriesReply":
      return `${appendReplyClause(passage, message)}${changeOf(receipt)}`;
    default:
      return `${from} sends ${to} ${message.type} in term ${message.term}${changeOf(receipt)}`;
  }
}

function contentOf({ prevLogIndex, lastIndex }: Append): string {
  return lastIndex === prevLogIndex ? "a heartbeat" : entriesText(prevLogIndex + 1, lastIndex);
}

export function entriesText(first: number, last: number): string {
  return first === last ? `entry ${first}` : `entries ${first} to ${last}`;
}

function appendReplyClause(
  { from, to }: Passage,
  reply: Extract<Message, { type: "AppendEntriesReply" }>,
): string {
  if (reply.success) {
    return `${from} tells ${to} that it has stored the log up to entry ${reply.matchIndex}`;
  }
  const rejects = `${from} rejects ${to}'s AppendEntries because`;
  if (reply.conflictIndex === 0) return `${rejects} it is already in term ${reply.term}`;
  return reply.conflictTerm === null
    ? `${rejects} its log ends at entry ${reply.conflictIndex - 1}`
    : `${rejects} its entry ${reply.prevLogIndex} is from another term, ${reply.conflictTerm}`;
}

function voteClause(passage: Passage, reply: PreVoteReply | RequestVoteReply): string {
  const { from, to, send, receipt } = passage;
  const isPreVote = reply.type === "PreVoteReply";
  const what = isPreVote ? "pre-vote" : "vote";
  if (!reply.voteGranted) {
    const isAhead = isPreVote && reply.term >= reply.preVoteTerm;
    const reason = send?.fact.reason ?? (isAhead ? `it is already in term ${reply.term}` : null);
    const because = reason === null ? "" : ` because ${reason}`;
    return `${from} refuses ${to} its ${what}${because}${changeOf(receipt)}`;
  }
  const grants = `${from} grants its ${what} to ${to}`;
  if (receipt === null) return grants;
  const { role, term, votes } = receipt.after;
  const isAwaited = isPreVote
    ? role === "preCandidate" && term + 1 === reply.preVoteTerm
    : role === "candidate" && term === reply.term;
  if (isAwaited) {
    if (votes === null) return grants;
    return `${grants}, which now has ${votes.from.length} of the ${votes.needed} that it needs`;
  }
  return role === "leader"
    ? `${grants}, which is already the leader`
    : `${grants}, which is no longer waiting for it`;
}

/** How a message changed its recipient's role or term. */
function changeOf(receipt: TraceEvent | null): string {
  if (receipt === null) return "";
  const { nodeId, before, after } = receipt;
  if (before.role !== "follower" && after.role === "follower") {
    const verb = before.role === "leader" ? "steps down" : "ends its own campaign";
    return `, and ${nodeId} ${verb}`;
  }
  return before.term < after.term ? `, and ${nodeId} moves to term ${after.term}` : "";
}
