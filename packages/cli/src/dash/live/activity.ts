import type { DescribedEntry, NodeId } from "@quorate/wire";
import { isMessageEvent, type Message, type TraceEvent } from "../../playback/trace-event.ts";

export interface LiveEvent extends TraceEvent {
  /**
   * The arrival time of a sent message, if it is known in advance, as in a story. Null if it never
   * arrives.
   */
  readonly arrivesAtMs?: number | null;
}

/** What the nodes have done. */
export interface Activity {
  /** Oldest first, on one clock. */
  readonly events: readonly LiveEvent[];
  /**
   * An index and a term identify an entry in every log, except across a recovery or where nodes
   * lack a rule of Raft. So the description from `nodeId` itself comes first.
   */
  readonly entryAt: (index: number, term: number, nodeId: NodeId) => DescribedEntry | undefined;
  /** Up to when each node's events are complete. Default: all are. */
  readonly readUntilMs?: ReadonlyMap<NodeId, number>;
  /** Why a running node's messages are missing, as a sentence. */
  readonly problem: string | null;
}

/** Whether this is a heartbeat, or a reply to one, that brings no news and changes nothing. */
export function isIdle(event: TraceEvent): boolean {
  const { before, after, detail, detailBefore, previous } = event;
  // Only the leader's end knows whether a read waits for a new round.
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
