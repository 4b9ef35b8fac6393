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
  /** Oldest first, on one clock. */
  readonly events: readonly LiveEvent[];
  /**
   * Looks up an entry's contents, preferring what `nodeId` itself reported. An index and a term
   * normally identify an entry in every log, but not across a quorum recovery, or in a lab scenario
   * that disables a Raft safety rule.
   */
  readonly entryAt: (index: number, term: number, nodeId: NodeId) => DescribedEntry | undefined;
  /** For each node, the time up to which its trace has been read. If absent, all events are known. */
  readonly readUntilMs?: ReadonlyMap<NodeId, number>;
  /** Why a running node's messages are missing, as a sentence. */
  readonly problem: string | null;
}

/** Whether this is a heartbeat, or a reply to one, that brings no news and changes nothing. */
export function isIdle(event: TraceEvent): boolean {
  const { before, after, detail, detailBefore, previous } = event;
  // A heartbeat with a new round number is significant only if a read is waiting for it, which only
  // the leader's events show.
  const isReading = (detail?.round ?? detailBefore?.round ?? null) !== null;
  if (!isMessageEvent(event) || !repeats(event.fact.message, previous, isReading)) return false;
  return (
    before.role === after.role &&
    before.term === after.term &&
    before.commitIndex === after.commitIndex &&
    detail?.log === detailBefore?.log
  );
}

function repeats(message: Message, previous: Message | undefined, isReading: boolean): boolean {
  if (message.type === "AppendEntries" && previous?.type === message.type) {
    return (
      message.lastIndex === message.prevLogIndex &&
      message.leaderCommit === previous.leaderCommit &&
      (!isReading || previous.round === message.round)
    );
  }
  if (message.type !== "AppendEntriesReply" || previous?.type !== message.type) return false;
  return (
    message.success &&
    message.matchIndex <= previous.matchIndex &&
    (!isReading || previous.round === message.round)
  );
}
