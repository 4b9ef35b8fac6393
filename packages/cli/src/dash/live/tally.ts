import type { NodeId } from "@quorate/wire";
import { isMessageEvent, isTransition } from "../../playback/trace-event.ts";
import type { Tally } from "../diagram/scene.ts";
import type { LiveEvent } from "./activity.ts";
import { entriesBetween, committedBy, namedEntries } from "./entries.ts";
import {
  readIndexConfirmers,
  countVoters,
  knownHoldersOf,
  type LiveContext,
} from "./live-context.ts";

/**
 * A node's progress towards a majority: of votes, of replicas of an entry, or of leadership
 * confirmations for a read. Counts only the replies that the node has received.
 */
export function tallyOf(state: LiveEvent, context: LiveContext): Tally | null {
  const { nodeId, after, detail, configuration } = state;
  if (after.votes !== null) return { of: "votes", ...countVoters(configuration, after.votes.from) };
  if (after.role !== "leader" || detail === undefined) return null;
  const confirmedBy = readIndexConfirmers(detail, context);
  if (confirmedBy !== null) return confirmationsTally(state, confirmedBy);
  const leaderEvents = context.recentEvents.filter(
    (one) => one.nodeId === nodeId && one.after.term === after.term,
  );
  const pending = entriesBetween(state, after.commitIndex);
  const awaitedEntry = namedEntries(pending, context).at(-1);
  const win = leaderEvents.find((event) => isTransition(event, "won"));
  if (
    awaitedEntry !== undefined &&
    (awaitedEntry.term === after.term || context.commitsOldTermEntries === true)
  ) {
    return replicasTally(state, awaitedEntry.index);
  }
  // An entry from an older term cannot be committed by counting its replicas (Raft §5.4.2). Count
  // the replicas of the first uncommitted entry from the leader's current term instead.
  const firstEntryOfTerm = pending.find(({ term }) => term === after.term);
  const hasJustWon = win !== undefined && context.nowMs - win.atMs < context.messageDelayMs;
  if (awaitedEntry !== undefined && firstEntryOfTerm !== undefined && !hasJustWon) {
    return replicasTally(state, firstEntryOfTerm.index);
  }
  return lastMajority(state, leaderEvents, context);
}

/**
 * The most recent tally that reached a majority. It is shown while nothing else is being counted.
 * Replies arrive almost together, so a tally would otherwise vanish before the user could read it.
 */
function lastMajority(
  state: LiveEvent,
  leaderEvents: readonly LiveEvent[],
  context: LiveContext,
): Tally | null {
  for (const event of leaderEvents.toReversed()) {
    const { fact, detail, detailBefore, after, configuration } = event;
    if (isTransition(event, "won")) {
      return { of: "votes", ...countVoters(configuration, votersOf(event, leaderEvents)) };
    }
    const committed = committedBy(event);
    if (namedEntries(committed, context).length > 0) return replicasTally(state, after.commitIndex);
    const earlierConfirmers = readIndexConfirmers(detailBefore, context);
    if (fact.kind === "receive" && earlierConfirmers !== null && detail?.readRound === null) {
      return confirmationsTally(event, [...earlierConfirmers, fact.peer]);
    }
  }
  return null;
}

function votersOf({ before }: LiveEvent, leaderEvents: readonly LiveEvent[]): NodeId[] {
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

function replicasTally(state: LiveEvent, index: number): Tally {
  return { of: "copies", index, ...countVoters(state.configuration, knownHoldersOf(state, index)) };
}

function confirmationsTally({ nodeId, configuration }: LiveEvent, from: readonly NodeId[]): Tally {
  return { of: "confirmations", ...countVoters(configuration, [nodeId, ...from]) };
}
