import type { NodeId, PreVoteReply, RequestVoteReply } from "@quorate/wire";
import type { LinkCut } from "../cluster/health/link-cuts.ts";
import { listed } from "../output/listed.ts";
import type { Ordered } from "./causal-order.ts";
import type { StepMessage } from "./episode.ts";
import type { Wording } from "./episode-steps.ts";
import type { Append, Exchanged, Message, TraceEvent } from "./trace-event.ts";
import { endsOf, isExchange } from "./trace-event.ts";
import type { Coverage } from "./trace-gaps.ts";

/** One message, with the ends that the traces show. */
export interface Passage {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly message: Message;
  readonly send: TraceEvent<Exchanged> | null;
  readonly receipt: TraceEvent<Exchanged> | null;
}

/** Null if the event is not a message. */
export function passageOf({ event, partner }: Ordered): Passage | null {
  if (!isExchange(event)) return null;
  const other = partner !== null && isExchange(partner.event) ? partner.event : null;
  const [send, receipt] = event.fact.kind === "send" ? [event, other] : [other, event];
  return { ...endsOf(event), message: event.fact.message, send, receipt };
}

/**
 * The step for a message: at its receipt, or at its send if no trace shows it arriving.
 *
 * @param clauseOf - what the message says, and what its recipient made of it
 */
export function messageStep(
  ordered: Ordered,
  coverage: Coverage,
  clauseOf: (passage: Passage) => string | null,
  cuts: readonly LinkCut[] = [],
): Wording[] {
  const { event, partner, atMs } = ordered;
  const passage = passageOf(ordered);
  if (passage === null || !isExchange(event)) return [];
  const { kind, message, isPeerDown } = event.fact;
  if (kind === "send" && partner !== null) return [];
  const { from, to, receipt } = passage;
  const clause = clauseOf(passage);
  if (clause === null) return [];
  const drawn = { from, to, label: labelOf(message), verdict: verdictOf(message) };
  if (receipt !== null) return [{ sentence: `${clause}.`, message: drawn }];
  const isMissed = coverage.coversArrival(to, atMs);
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

export function verdictOf(message: Message): StepMessage["verdict"] {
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

export function contentOf({ prevLogIndex, lastIndex }: Append): string {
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

type VoteReply = PreVoteReply | RequestVoteReply;

/** What one node does, and what several do. */
export type Predicate = readonly [singular: string, plural: string];

/** "n1 and n2 move to term 3; n4 steps down". */
export function byPredicate(nodes: readonly (readonly [NodeId, Predicate])[]): string {
  return [...Map.groupBy(nodes, ([, [singular]]) => singular)]
    .map(
      ([singular, same]) =>
        `${listed(same.map(([id]) => id).sort())} ${same[1]?.[1][1] ?? singular}`,
    )
    .join("; ");
}

function voteClause(passage: Passage, reply: VoteReply): string {
  const { from, to, receipt } = passage;
  const what = reply.type === "PreVoteReply" ? "pre-vote" : "vote";
  if (reply.voteGranted) return `${from} grants its ${what} to ${to}${tallyOf(receipt, reply)}`;
  const [refuses] = refusalOf(passage, reply, ` ${to} its ${what}`);
  return `${from} ${refuses}${changeOf(receipt)}`;
}

export function refusalOf({ send }: Passage, reply: VoteReply, object: string): Predicate {
  const isAhead = reply.type === "PreVoteReply" && reply.term >= reply.preVoteTerm;
  const reason = send?.fact.reason ?? (isAhead ? `it is already in term ${reply.term}` : null);
  return reason === null
    ? [`refuses${object}`, `refuse${object}`]
    : [`refuses${object} because ${reason}`, `refuse${object}, each because ${reason}`];
}

/** What a granted vote means to its recipient, as a relative clause. */
export function tallyOf(receipt: TraceEvent | null, reply: VoteReply): string {
  if (receipt === null) return "";
  const { role, term, votes } = receipt.after;
  const isAwaited =
    reply.type === "PreVoteReply"
      ? role === "preCandidate" && term + 1 === reply.preVoteTerm
      : role === "candidate" && term === reply.term;
  if (isAwaited) {
    if (votes === null) return "";
    return `, which now has ${votes.from.length} of the ${votes.needed} that it needs`;
  }
  return `, which is ${role === "leader" ? "already the leader" : "no longer waiting for it"}`;
}

/** How a message changed its recipient's role or term. */
export function effectOf({ before, after }: TraceEvent): Predicate | null {
  if (before.role !== "follower" && after.role === "follower") {
    return before.role === "leader"
      ? ["steps down", "step down"]
      : ["ends its own campaign", "end their own campaigns"];
  }
  const { term } = after;
  return before.term < term ? [`moves to term ${term}`, `move to term ${term}`] : null;
}

function changeOf(receipt: TraceEvent | null): string {
  if (receipt === null) return "";
  const effect = effectOf(receipt);
  return effect === null ? "" : `, and ${receipt.nodeId} ${effect[0]}`;
}
