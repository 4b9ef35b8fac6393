import type { DescribedEntry, NodeId } from "@quorate/wire";
import { isMessageEvent, type Message, type TraceEvent } from "../../playback/trace-event.ts";

export interface LiveEvent extends TraceEvent {
  /**
   * The arrival time of a sent message, if it is known in advance, as in a recorded lab scenario.
   * Null if the message never arrives.
   */
  readonly arrivesAtMs?: number | null;
}

/** The Raft events read from the nodes' traces, and the contents of the entries that they mention. */
export interface Activity {
  /** The events of all nodes, oldest first, with their times converted to a common clock. */
  readonly events: readonly LiveEvent[];
  /**
   * Looks up an entry's contents, preferring what `nodeId` itself reported. An index and a term
   * normally identify an entry in every log, but not across a quorum recovery, or in a lab scenario
   * that disables a Raft safety rule.
   */
  readonly entryAt: (index: number, term: number, nodeId: NodeId) => DescribedEntry | undefined;
  /** For each node, the time up to which its trace has been read. If absent, all events are known. */
  readonly traceReadUntilMs?: ReadonlyMap<NodeId, number>;
  /**
   * A sentence that tells the user why a running node's messages cannot be shown. Null if none are
   * missing.
   */
  readonly missingMessagesNotice: string | null;
}

/**
 * Whether this event is a heartbeat, or a reply to one, that only repeats the previous message and
 * leaves the node's state unchanged.
 */
export function isIdleHeartbeat(event: TraceEvent): boolean {
  const { before, after, detail, detailBefore, previousMessage } = event;
  // Each heartbeat carries a round number, with which the leader confirms ReadIndex reads. A
  // changed number matters only if a read is waiting for it; otherwise the heartbeat still counts
  // as a repeat. Only the leader's events show whether a read is waiting.
  const hasPendingRead = (detail?.readRound ?? detailBefore?.readRound ?? null) !== null;
  if (
    !isMessageEvent(event) ||
    !repeatsPrevious(event.fact.message, previousMessage, hasPendingRead)
  ) {
    return false;
  }
  return (
    before.role === after.role &&
    before.term === after.term &&
    before.commitIndex === after.commitIndex &&
    detail?.log === detailBefore?.log
  );
}

function repeatsPrevious(
  message: Message,
  previous: Message | undefined,
  hasPendingRead: boolean,
): boolean {
  if (message.type === "AppendEntries" && previous?.type === message.type) {
    return (
      message.lastIndex === message.prevLogIndex &&
      message.leaderCommit === previous.leaderCommit &&
      (!hasPendingRead || previous.round === message.round)
    );
  }
  if (message.type !== "AppendEntriesReply" || previous?.type !== message.type) return false;
  return (
    message.success &&
    message.matchIndex <= previous.matchIndex &&
    (!hasPendingRead || previous.round === message.round)
  );
}
