import type { NodeId } from "@quorate/wire";
import { isMessageEvent, isTransition } from "../../playback/trace-event.ts";
import type { Tally } from "../diagram/scene.ts";
import type { LiveEvent } from "./activity.ts";
import { entriesBetween, entriesCommittedIn, userVisibleEntries } from "./entries.ts";
import {
  readIndexConfirmers,
  countVoters,
  nodesKnownToStore,
  type LiveContext,
} from "./live-context.ts";

/**
 * The counter that the dashboard shows for a node's progress towards a majority. It counts votes,
 * replicas of an entry, or confirmations of leadership for a read. Only replies that the node has
 * received are included.
 *
 * `latestEvent` is the node's newest trace event. Its `after` and `detail` fields describe the
 * node's Raft state after that event.
 */
export function tallyOf(latestEvent: LiveEvent, context: LiveContext): Tally | null {
  const { nodeId, after, detail, configuration } = latestEvent;
  if (after.votes !== null) {
    const counted = after.role === "preCandidate" ? "pre-votes" : "votes";
    return { counted, ...countVoters(configuration, after.votes.from) };
  }
  if (after.role !== "leader" || detail === undefined) return null;
  const confirmedBy = readIndexConfirmers(detail, context);
  if (confirmedBy !== null) return confirmationsTally(latestEvent, confirmedBy);
  const leaderEvents = context.recentEvents.filter(
    (one) => one.nodeId === nodeId && one.after.term === after.term,
  );
  const uncommittedEntries = entriesBetween(latestEvent, after.commitIndex);
  const awaitedEntry = userVisibleEntries(uncommittedEntries, context).at(-1);
  const electionWin = leaderEvents.find((event) => isTransition(event, "won"));
  if (
    awaitedEntry !== undefined &&
    (awaitedEntry.term === after.term || context.commitsOldTermEntries === true)
  ) {
    return replicasTally(latestEvent, awaitedEntry.index);
  }
  // An entry from an older term cannot be committed by counting its replicas (Raft §5.4.2). Count
  // the replicas of the first uncommitted entry from the leader's current term instead.
  const firstEntryOfTerm = uncommittedEntries.find(({ term }) => term === after.term);
  const hasJustWon =
    electionWin !== undefined && context.nowMs - electionWin.atMs < context.messageDelayMs;
  if (awaitedEntry !== undefined && firstEntryOfTerm !== undefined && !hasJustWon) {
    return replicasTally(latestEvent, firstEntryOfTerm.index);
  }
  return lastMajorityTally(latestEvent, leaderEvents, context);
}

/**
 * The most recent tally that reached a majority. It is shown while nothing else is being counted.
 * Replies arrive almost together, so a tally would otherwise vanish before the user could read it.
 */
function lastMajorityTally(
  latestEvent: LiveEvent,
  leaderEvents: readonly LiveEvent[],
  context: LiveContext,
): Tally | null {
  for (const event of leaderEvents.toReversed()) {
    const { fact, detail, detailBefore, after, configuration } = event;
    if (isTransition(event, "won")) {
      return {
        counted: "votes",
        ...countVoters(configuration, nodesThatGrantedVotes(event, leaderEvents)),
      };
    }
    const committed = entriesCommittedIn(event);
    if (userVisibleEntries(committed, context).length > 0) {
      // Inherited entries are committed by the copies of the leader's first own entry (Raft §5.4.2).
      const ownEntry = detail?.log.find(
        ({ index, term }) => term === after.term && index <= detail.commitIndex,
      );
      return replicasTally(latestEvent, Math.max(after.commitIndex, ownEntry?.index ?? 0));
    }
    const earlierConfirmers = readIndexConfirmers(detailBefore, context);
    if (fact.kind === "receive" && earlierConfirmers !== null && detail?.readRound === null) {
      return confirmationsTally(event, [...earlierConfirmers, fact.peer]);
    }
  }
  return null;
}

function nodesThatGrantedVotes(
  { before }: LiveEvent,
  leaderEvents: readonly LiveEvent[],
): NodeId[] {
  const grantedReplies = leaderEvents
    .filter(isMessageEvent)
    .filter(
      ({ fact: { kind, message } }) =>
        kind === "receive" &&
        message.type === "RequestVoteReply" &&
        message.voteGranted &&
        message.term === before.term,
    );
  return [...(before.votes?.from ?? []), ...grantedReplies.map(({ fact }) => fact.peer)];
}

function replicasTally(latestEvent: LiveEvent, index: number): Tally {
  return {
    counted: "copies",
    index,
    ...countVoters(latestEvent.configuration, nodesKnownToStore(latestEvent, index)),
  };
}

function confirmationsTally({ nodeId, configuration }: LiveEvent, from: readonly NodeId[]): Tally {
  return { counted: "confirmations", ...countVoters(configuration, [nodeId, ...from]) };
}
