/*
 * Writes the dashboard's sentences about a log entry, from its append until it is committed or
 * lost. That may span several terms. The dashboard chooses the most recent sentence. A positive
 * `recencyBonus` makes a sentence count as more recent than it is.
 *
 * Each `LiveEvent` has its node's state after the event in `after`. So a node's latest event serves
 * as the node's current state, in variables such as `leader`.
 */
import { hasQuorum } from "@quorate/node/playback";
import { formatList } from "../../../output/format-list.ts";
import { isTransition } from "../../../playback/trace-event.ts";
import type { LiveEvent } from "../activity.ts";
import {
  entriesAppendedIn,
  entriesBetween,
  entriesCommittedIn,
  type NamedEntry,
  userVisibleEntries,
} from "../entries.ts";
import {
  hasEntry,
  nodeIdsOf,
  nodesKnownToStore,
  mayReach,
  type LiveContext,
  stateIfStillLeader,
} from "../live-context.ts";
import { describeQuorumCount, firstThatFits, type Narration, subjectAndVerb } from "./narration.ts";

export function narrateWrites(context: LiveContext): Narration[] {
  return context.leaders.flatMap((leader) => {
    const leaderEvents = context.recentEvents.filter(
      (event) => stateIfStillLeader(event, context) === leader,
    );
    const commits = leaderEvents.filter((event) => entriesCommittedIn(event).length > 0);
    const lastCommit = commits.findLast(
      (event) =>
        entryToNarrate(userVisibleEntries(entriesCommittedIn(event), context), event) !== undefined,
    );
    return [
      ...commits.flatMap((commit) => narrateLostWrite(commit, context)),
      ...(lastCommit === undefined ? [] : narrateCommit(lastCommit, context)),
      ...narratePending(leader, leaderEvents, context),
    ];
  });
}

/**
 * The entry to narrate: the last user write, or else the last entry from an earlier term. The
 * leader's own configuration entries are narrated in membership.ts.
 */
function entryToNarrate(
  entries: readonly NamedEntry[],
  { after }: LiveEvent,
): NamedEntry | undefined {
  return (
    entries.findLast(({ isWrite }) => isWrite) ?? entries.findLast(({ term }) => term < after.term)
  );
}

function pendingEntry(leader: LiveEvent, context: LiveContext): NamedEntry | undefined {
  return entryToNarrate(
    userVisibleEntries(entriesBetween(leader, leader.after.commitIndex), context),
    leader,
  );
}

/** The nodes that have `entry` on disk, whether or not a leader knows it. */
function nodesStoringEntry(
  entry: NamedEntry,
  { latestEventByNode, entryAt }: LiveContext,
): string[] {
  const { index, term, nodeId } = entry;
  const holders = [...latestEventByNode.values()].filter(
    (nodeState) => hasEntry(nodeState, entry) && (nodeState.detail?.durableIndex ?? 0) >= index,
  );
  return nodeIdsOf(holders).filter(
    (id) => entryAt(index, term, id)?.text === entryAt(index, term, nodeId)?.text,
  );
}

function narratePending(
  leader: LiveEvent,
  leaderEvents: readonly LiveEvent[],
  context: LiveContext,
): Narration[] {
  const [entry, text] = [pendingEntry(leader, context), pendingWriteText(leader, context)];
  if (entry === undefined || text === null) return [];
  const { index } = entry;
  const { recentEvents, messageDelayMs, nowMs } = context;
  const appendAndAckEvents = [
    ...leaderEvents.filter((event) =>
      entriesAppendedIn(event).some((appendedEntry) => appendedEntry.index === index),
    ),
    ...recentEvents.filter(
      (event) => event.term === leader.after.term && acknowledges(event, index),
    ),
  ];
  // If the leader has just won its election, the election's result should be narrated first. So
  // this sentence follows later, by the time that a message takes between two nodes.
  const delayedWinTimes = leaderEvents
    .filter((event) => isTransition(event, "won"))
    .map(({ atMs }) => atMs + messageDelayMs);
  const times = [...appendAndAckEvents.map(({ atMs }) => atMs), ...delayedWinTimes].filter(
    (atMs) => atMs <= nowMs,
  );
  const recencyBonus = entry.term < leader.after.term ? 0.05 : 0;
  return times.length === 0 ? [] : [{ text, atMs: Math.max(...times), recencyBonus }];
}

function acknowledges({ fact }: LiveEvent, index: number): boolean {
  if (fact.kind !== "send" || fact.message.type !== "AppendEntriesReply") return false;
  return fact.message.matchIndex >= Math.max(index, fact.message.prevLogIndex + 1);
}

/** Why a leader has not committed its latest write yet. Null if no write is pending. */
export function pendingWriteText(leader: LiveEvent, context: LiveContext): string | null {
  const entry = pendingEntry(leader, context);
  if (entry === undefined) return null;
  const { nodeId, after, configuration } = leader;
  const { name, index, term } = entry;
  const holders = nodesStoringEntry(entry, context);
  if (term < after.term) {
    if (context.commitsOldTermEntries === true) {
      return `${nodeId} has inherited ${name} from term ${term}. It lacks the rule, so it will commit that as soon as it knows that a majority has it…`;
    }
    const rule = `it must first know that a majority has an entry of its own term ${after.term}`;
    return hasQuorum(configuration, (id) => holders.includes(id))
      ? `A majority has ${name} of term ${term}, but ${nodeId} may not commit it by counting copies: ${rule}.`
      : `${nodeId} has inherited ${name} from term ${term} and passes it on. Before it commits that, ${rule}.`;
  }
  const followers = holders.filter((id) => id !== nodeId);
  const appendClause = `${nodeId} appends ${name} to its log`;
  const storeClause =
    followers.length === 0 ? "" : `; ${subjectAndVerb(followers, "stores", "store")} it`;
  const knownHolders = nodesKnownToStore(leader, index);
  const countClause =
    knownHolders.length === 0
      ? "waits until it knows that a majority has it on disk"
      : `knows of ${describeQuorumCount(configuration, knownHolders, "copies", " to commit it")}`;
  const waitClause = hasQuorum(
    configuration,
    (id) => knownHolders.includes(id) || mayReach(nodeId, id, context),
  )
    ? `; ${nodeId} ${countClause}…`
    : `; but ${nodeId} cannot reach a majority, so it does not commit it, and the client is not told "done".`;
  return firstThatFits(appendClause + storeClause + waitClause, appendClause + waitClause);
}

function narrateCommit(commit: LiveEvent, context: LiveContext): Narration[] {
  const { nodeId, after, atMs } = commit;
  const entries = userVisibleEntries(entriesCommittedIn(commit), context);
  const entry = entryToNarrate(entries, commit);
  if (entry === undefined) return [];
  const { name, index, term } = entry;
  const outcome = context.entryAt(index, term, nodeId)?.outcome;
  const original = entries.find((candidate) => candidate.name === name && candidate.term < term);
  let text: string;
  if (term < after.term) {
    text = inheritedCommitText(commit, entry);
  } else if (outcome === "duplicate" && original !== undefined) {
    text = `${nodeId} commits ${name} as entry ${index}, but it is a retry, and is skipped. Entry ${original.index}, the ${name} inherited from term ${original.term}, is committed with it.`;
  } else if (outcome === "duplicate") {
    text = `${nodeId} commits ${name} as entry ${index}, but it is a retry of a write that an earlier entry has settled: it is skipped, and gets the first answer.`;
  } else if (outcome === "refused") {
    text = `${nodeId} commits ${name} as entry ${index}, but the store refuses it, as it will on every node: the entry stays in the log, and this write is not made.`;
  } else if (outcome === "failed") {
    text = `${nodeId} commits ${name} as entry ${index}, which records that the command failed.`;
  } else {
    text = committedText(nodeId, entry, outcome === "applied", context);
  }
  return [{ text, atMs, recencyBonus: entry.isWrite ? 0.8 : -0.5 }];
}

function inheritedCommitText(
  { nodeId, after, detail }: LiveEvent,
  { name, term }: NamedEntry,
): string {
  const firstIndexOfTerm =
    detail?.log.find((logEntry) => logEntry.term === after.term)?.index ?? Infinity;
  // A teaching scenario of `quorate lab` may let the leader commit an older term's entry by
  // counting replicas, to show why Raft forbids that (§5.4.2).
  return firstIndexOfTerm > (detail?.commitIndex ?? 0)
    ? `${nodeId} commits ${name} of term ${term} by counting its copies, with no entry of its own term on a majority. Raft forbids this.`
    : `A majority has entry ${firstIndexOfTerm} of ${nodeId}'s own term ${after.term}, so ${nodeId} commits it and all before it: ${name}, inherited from term ${term}, is committed too.`;
}

function committedText(
  leader: string,
  entry: NamedEntry,
  isApplied: boolean,
  context: LiveContext,
): string {
  const { name, index } = entry;
  const followers = nodesStoringEntry(entry, context).filter((id) => id !== leader);
  const followersThatApplied = followers.filter(
    (id) => (context.latestEventByNode.get(id)?.detail?.lastApplied ?? 0) >= index,
  );
  const storeClause =
    followers.length === 0 ? "" : `; ${subjectAndVerb(followers, "stores", "store")} it`;
  const commitClause = `so ${leader} commits it${isApplied ? ", applies it" : ""} and can answer the client`;
  if (isApplied && followersThatApplied.length > 0) {
    return `A majority has ${name}, ${commitClause}; ${subjectAndVerb(followersThatApplied, "hears of the commit and applies", "hear of the commit and apply")} it.`;
  }
  return firstThatFits(
    `${leader} appends ${name} to its log${storeClause}; a majority has it, ${commitClause}.`,
    `A majority has ${name}, ${commitClause}.`,
  );
}

/**
 * Narrates an uncommitted write that the new leader lacks. Once that leader commits its no-op, the
 * write can never be committed.
 */
function narrateLostWrite(commit: LiveEvent, context: LiveContext): Narration[] {
  const { nodeId, after, atMs } = commit;
  const noopEntry = entriesCommittedIn(commit).find(
    ({ kind, term }) => kind === "noop" && term === after.term,
  );
  if (noopEntry === undefined) return [];
  const firstKnownIndex = commit.detail?.log[0]?.index ?? Infinity;
  return [...context.latestEventByNode.values()].flatMap((state) => {
    const lostEntry = userVisibleEntries(
      entriesBetween(state, state.after.commitIndex),
      context,
    ).findLast(
      (entry) =>
        entry.term < after.term &&
        entry.index >= firstKnownIndex &&
        !hasEntry(commit, entry) &&
        (entry.isWrite || entry.kind !== "command"),
    );
    if (lostEntry === undefined) return [];
    const holders = nodeIdsOf(
      [...context.latestEventByNode.values()].filter((nodeState) => hasEntry(nodeState, lostEntry)),
    );
    const text = `${nodeId} commits entry ${noopEntry.index} of term ${after.term}, and its log lacks ${lostEntry.name} of term ${lostEntry.term}. That entry can never be committed now, so ${formatList(holders)} will drop it.`;
    return [{ text, atMs }];
  });
}

/**
 * Describes the last write of a leader that is gone. Null if a running node knows that write to be
 * committed.
 */
export function orphanedWriteText(context: LiveContext): string | null {
  const { latestEventByNode, runningNodes } = context;
  const [oldLeader] = [...latestEventByNode.values()]
    .filter(({ after }) => after.role === "leader")
    .toSorted((one, other) => other.after.term - one.after.term);
  if (oldLeader === undefined || runningNodes.length === 0) return null;
  const highestCommitIndex = Math.max(...runningNodes.map(({ after }) => after.commitIndex));
  const entry = userVisibleEntries(entriesBetween(oldLeader, highestCommitIndex), context).at(-1);
  if (entry === undefined) return null;
  const holders = nodeIdsOf(runningNodes.filter((nodeState) => hasEntry(nodeState, entry)));
  const { nodeId, after } = oldLeader;
  if (entry.index <= after.commitIndex) {
    return `${nodeId} committed ${entry.name}, but is gone before the others heard so. A majority has the entry, so only a node that has it can win the next election.`;
  }
  const locationClause = holders.length === 0 ? "on no running node" : `on ${formatList(holders)}`;
  return `The leader ${nodeId} is gone, and ${entry.name} is ${locationClause}, not known to be committed: the next leader's log decides whether it is kept.`;
}
