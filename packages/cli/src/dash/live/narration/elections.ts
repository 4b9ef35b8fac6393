import { hasQuorum, isVoter } from "@quorate/node/playback";
import {
  type MessageFact,
  isMessageEvent,
  isTransition,
  type TraceEvent,
} from "../../../playback/trace-event.ts";
import type { LiveEvent } from "../activity.ts";
import {
  nodeIdsOf,
  isRecent,
  mayReach,
  type LiveContext,
  stateIfStillLeader,
} from "../live-context.ts";
import { firstThatFits, type Narration, subjectAndVerb } from "./narration.ts";

type VoteReply = TraceEvent<MessageFact>;

/**
 * Describes recent elections in sentences for the dashboard. The dashboard prefers the sentence
 * with the newest timestamp. A sentence's `recencyBonus` shifts its timestamp for that comparison,
 * in units of the time that a message takes to arrive. So 0.5 makes a sentence rank as slightly
 * newer, and -12 as much older.
 */
export function narrateElections(context: LiveContext): Narration[] {
  const { recentEvents, runningNodes } = context;
  const wins = recentEvents.filter(
    (event) => isTransition(event, "won") && stateIfStillLeader(event, context) !== undefined,
  );
  const isRunning = ({ nodeId }: LiveEvent): boolean =>
    runningNodes.some((node) => node.nodeId === nodeId);
  // Narrate only each node's latest campaign. Skip the campaign if it is over: the node's term has
  // changed, a node has since won the election, or the candidate now follows a leader.
  const campaigns = runningNodes.flatMap(({ nodeId, after, detail }) => {
    const campaign = context.events.findLast(
      (event) =>
        event.nodeId === nodeId &&
        (isTransition(event, "candidate") || isTransition(event, "preVote")),
    );
    const isDecided = context.events.some(
      (event) =>
        isTransition(event, "won") && event.term === campaign?.term && event.atMs >= campaign.atMs,
    );
    if (campaign?.after.term !== after.term || isDecided) return [];
    return isTransition(campaign, "candidate") &&
      typeof detail?.leaderId === "string" &&
      after.role === "follower"
      ? []
      : [campaign];
  });
  return [
    ...recentEvents.filter(isRunning).flatMap(narrateTermChange),
    ...campaigns
      .map((campaign) => narrateCampaign(campaign, context))
      .filter(({ atMs }) => isRecent(atMs, context)),
    ...wins.map((win) => narrateWin(win, context)),
  ];
}

/** Narrates a node learning of a higher term, or a leader stepping down or transferring leadership. */
function narrateTermChange({ nodeId, fact, before, after, atMs }: LiveEvent): Narration[] {
  const stepsDown = before.role === "leader" && after.role !== "leader";
  /**
   * An event's `fact` says what happened. The kind `turn` is a change of role or another transition
   * in an election.
   */
  if (fact.kind === "turn" && stepsDown) return [{ text: fact.sentence, atMs }];
  if (fact.kind === "send" && fact.message.type === "TimeoutNow") {
    return [
      {
        text: `${nodeId} hands over its leadership: it tells ${fact.peer}, whose log is up to date, to start an election at once.`,
        atMs,
      },
    ];
  }
  if (fact.kind !== "receive" || after.term === before.term) return [];
  if (stepsDown) {
    const text = `${nodeId} hears of the higher term ${after.term} from ${fact.peer}, so it steps down and becomes a follower.`;
    return [{ text, atMs, recencyBonus: fact.message.type === "RequestVote" ? 0 : 0.5 }];
  }
  if (fact.message.type !== "RequestVoteReply") return [];
  const text = `${nodeId} asks for votes in an old term; ${fact.peer} refuses, and tells it of term ${after.term}. ${nodeId} can try again at its next timeout.`;
  return [{ text, atMs }];
}

function narrateWin(win: LiveEvent, { events, leaders }: LiveContext): Narration {
  const { nodeId, term, atMs, configuration } = win;
  // Ignore events after the win, and events of nodes that are no longer voters. After a forced
  // recovery from quorum loss, the removed voters may have held a separate election with the same
  // term number.
  const relevantEvents = events.filter(
    (event) =>
      event.atMs <= atMs && (event.nodeId === nodeId || isVoter(configuration, event.nodeId)),
  );
  const votes = voteClauses(voteRepliesIn(term, relevantEvents));
  const majority =
    configuration.votersOutgoing.length > 0 ? "majorities of both C_old and C_new" : "a majority";
  const winClause = `${nodeId} has ${majority} and is the leader`;
  const rival = leaders.find((leader) => leader.nodeId !== nodeId && leader.after.term === term);
  if (rival !== undefined) {
    const text = `${winClause} of term ${term}. But so is ${rival.nodeId}: two leaders in one term can both commit. Raft forbids this.`;
    return { text, atMs, recencyBonus: 0.5 };
  }
  const staleLeader = leaders.find(({ after }) => after.term < term);
  if (staleLeader !== undefined) {
    const text = `${winClause} of term ${term}. ${staleLeader.nodeId} has not heard of that term and still leads term ${staleLeader.after.term}, but can commit no new write.`;
    return { text, atMs, recencyBonus: 0.5 };
  }
  const fullText = [...campaignStartClause(term, relevantEvents), ...votes, winClause].join("; ");
  const shortText = `${winClause} of term ${term}.`;
  return {
    text: firstThatFits(`${fullText}.`, [...votes, shortText].join("; "), shortText),
    atMs,
    recencyBonus: 0.5,
  };
}

function narrateCampaign(campaign: LiveEvent, context: LiveContext): Narration {
  const { nodeId, term, configuration } = campaign;
  const { events } = context;
  const isPreVote = isTransition(campaign, "preVote");
  const winner = events.find((event) => isTransition(event, "won") && event.term === term)?.nodeId;
  if (winner !== undefined && !isPreVote) {
    const text = lateCampaignText(campaign, winner, events);
    return { text, atMs: campaign.atMs, recencyBonus: context.leaders.length > 0 ? -12 : 0 };
  }
  const replies = isPreVote ? preVoteRepliesFor(campaign, events) : voteRepliesIn(term, events);
  const text = isPreVote
    ? preVoteText(campaign, replies)
    : campaignText(campaign, replies, context);
  const atMs = Math.max(campaign.atMs, replies.at(-1)?.atMs ?? -Infinity);
  if (hasQuorum(configuration, (id) => mayReach(nodeId, id, context))) return { text, atMs };
  // Nodes in a minority campaign again and again. Give that a low priority, so that it does not
  // displace the narration of the majority.
  const textWithReason = `${text.replace(/…$/u, ".")} ${nodeId} cannot reach a majority.`;
  return {
    text: firstThatFits(textWithReason, text),
    atMs,
    recencyBonus: context.leaders.length > 0 ? -12 : 0,
  };
}

/** Describes a campaign for a term that another node has already won. */
function lateCampaignText(
  { nodeId, term }: LiveEvent,
  winner: string,
  events: readonly LiveEvent[],
): string {
  const requestClause = `asks for votes in term ${term}`;
  const replies = events
    .filter(isMessageEvent)
    .filter(
      ({ fact: { message } }) => message.type === "RequestVoteReply" && message.term === term,
    );
  if (replies.some((reply) => reply.fact.kind === "receive" && reply.nodeId === nodeId)) {
    return `${nodeId} ${requestClause} in vain, as ${winner} has won it. At its next timeout, it can try term ${term + 1}.`;
  }
  return replies.some(({ fact }) => fact.kind === "send" && fact.peer === nodeId)
    ? `${nodeId} ${requestClause}, but each node has one vote per term, and a majority has given it to ${winner}.`
    : `${nodeId} times out and ${requestClause}, unaware that ${winner} has won that term…`;
}

function campaignText(
  { term, configuration }: LiveEvent,
  replies: readonly VoteReply[],
  { events, runningNodes }: LiveContext,
): string {
  const candidates = candidatesIn(term, events);
  const granted = replies.filter(isGranted);
  // Omit refusals by nodes that have already voted in this term, since those are expected.
  const alreadyVoted = new Set([...candidates, ...nodeIdsOf(granted)]);
  const refusals = refusalClauses(replies.filter(({ nodeId }) => !alreadyVoted.has(nodeId)));
  const hasCandidateWithQuorum = candidates.some((candidate) =>
    hasQuorum(
      configuration,
      (id) =>
        id === candidate ||
        granted.some(({ nodeId, fact }) => nodeId === id && fact.peer === candidate),
    ),
  );
  const hasAnswered = ({ nodeId }: LiveEvent): boolean =>
    replies.some((reply) => reply.nodeId === nodeId);
  const nonCandidates = runningNodes.filter(({ nodeId }) => !candidates.includes(nodeId));
  const awaitsReplies =
    nonCandidates.length === 0 ? replies.length === 0 : !nonCandidates.some(hasAnswered);
  let sentenceEnd = `: ${candidates.length > 1 ? "a split vote, with " : ""}no majority so far.`;
  if (awaitsReplies || hasCandidateWithQuorum) sentenceEnd = "…";
  else if (refusals.length > 0) sentenceEnd = ".";
  const requestClause = `${subjectAndVerb(candidates, "asks", "ask")} for votes in term ${term}`;
  const wordings = [
    [...campaignStartClause(term, events), ...voteClauses(replies), ...refusals],
    [requestClause, ...voteClauses(replies), ...refusals],
    [requestClause, ...refusals.slice(0, 1)],
  ];
  return firstThatFits(...wordings.map((clauses) => clauses.join("; ") + sentenceEnd));
}

function preVoteText({ nodeId, term }: LiveEvent, replies: readonly VoteReply[]): string {
  const requestClause = `${nodeId} asks for pre-votes for term ${term}`;
  if (replies.length === 0) {
    return `${requestClause}: it raises its term only if a majority would vote for it…`;
  }
  const granted = nodeIdsOf(replies.filter(isGranted));
  const grants = granted.length === 0 ? [] : [subjectAndVerb(granted, "agrees", "agree")];
  const refusals = refusalClauses(replies.filter((reply) => !isGranted(reply)));
  const wordings = [
    [requestClause, ...grants, ...refusals],
    [requestClause, ...refusals.toSorted((a, b) => b.length - a.length).slice(0, 1)],
  ];
  return firstThatFits(...wordings.map((clauses) => `${clauses.join("; ")}.`));
}

function candidatesIn(term: number, events: readonly LiveEvent[]): string[] {
  return nodeIdsOf(
    events.filter((event) => event.term === term && isTransition(event, "candidate")),
  );
}

function campaignStartClause(term: number, events: readonly LiveEvent[]): string[] {
  const candidates = candidatesIn(term, events);
  if (candidates.length === 0) return [];
  const isHandover = events.some(
    ({ fact }) =>
      fact.kind === "receive" &&
      fact.message.type === "TimeoutNow" &&
      fact.message.term === term - 1,
  );
  const followsPreVote = events.some(
    (event) =>
      event.term === term && isTransition(event, "preVote") && candidates.includes(event.nodeId),
  );
  let start = subjectAndVerb(candidates, "times out and asks", "time out and ask");
  if (isHandover) start = subjectAndVerb(candidates, "is told to take over and asks", "ask");
  else if (followsPreVote) start = subjectAndVerb(candidates, "wins its pre-vote and asks", "ask");
  return [`${start} for votes in term ${term}`];
}

/**
 * The vote replies sent to the candidates of `term`, and the vote requests that their receivers
 * ignored.
 */
function voteRepliesIn(term: number, events: readonly LiveEvent[]): VoteReply[] {
  const candidates = candidatesIn(term, events);
  return events
    .filter(isMessageEvent)
    .filter(
      ({ fact: { kind, peer, message, refusalReason } }) =>
        message.term === term &&
        candidates.includes(peer) &&
        (kind === "send"
          ? message.type === "RequestVoteReply"
          : message.type === "RequestVote" && refusalReason !== null),
    );
}

function preVoteRepliesFor(campaign: LiveEvent, events: readonly LiveEvent[]): VoteReply[] {
  return events
    .filter(isMessageEvent)
    .filter(
      ({ atMs, fact: { kind, peer, message } }) =>
        atMs >= campaign.atMs &&
        kind === "send" &&
        peer === campaign.nodeId &&
        message.type === "PreVoteReply" &&
        message.preVoteTerm === campaign.term,
    );
}

function isGranted({ fact: { message } }: VoteReply): boolean {
  return "voteGranted" in message && message.voteGranted;
}

function voteClauses(replies: readonly VoteReply[]): string[] {
  const byCandidate = Map.groupBy(replies.filter(isGranted), ({ fact }) => fact.peer);
  return Array.from(
    byCandidate,
    ([id, group]) => `${subjectAndVerb(nodeIdsOf(group), "votes", "vote")} for ${id}`,
  );
}

/**
 * One clause for each reason for refusing a vote. Details in parentheses differ between voters, and
 * are removed so that the reasons can be grouped.
 */
function refusalClauses(refusals: readonly VoteReply[]): string[] {
  const byReason = Map.groupBy(refusals, ({ fact }) =>
    fact.refusalReason?.replace(/ \(.*\)$/u, ""),
  );
  return Array.from(byReason, ([reason, group]) =>
    reason === undefined
      ? subjectAndVerb(nodeIdsOf(group), "refuses", "refuse")
      : `${subjectAndVerb(nodeIdsOf(group), "refuses", "refuse, each")} because ${reason}`,
  );
}
