import { hasQuorum } from "@quorate/node/playback";
import type { LiveEvent } from "../activity.ts";
import {
  readIndexConfirmers,
  isClientRead,
  mayReach,
  type LiveContext,
  stateIfStillLeader,
} from "../live-context.ts";
import { describeQuorumCount, firstThatFits, type Narration } from "./narration.ts";

export function narrateReads(context: LiveContext): Narration[] {
  return context.recentEvents.flatMap((event) => {
    const isRunning = context.runningNodes.some(({ nodeId }) => nodeId === event.nodeId);
    const text = isRunning ? describeReadEvent(event, context) : null;
    return text === null ? [] : [{ text, atMs: event.atMs }];
  });
}

function describeReadEvent(event: LiveEvent, context: LiveContext): string | null {
  const { nodeId, fact, after } = event;
  if (fact.kind === "readDone") {
    if (!fact.isConfirmed) {
      return `${nodeId} does not answer the read from its own data: no majority has confirmed a leader for it, so the data may be stale.`;
    }
    return after.role === "leader"
      ? `A majority has confirmed ${nodeId} as the leader since the read arrived, so it has missed no write: ${nodeId} can answer the read, with no new log entry.`
      : `The leader, confirmed by a majority, has told ${nodeId} its commit index: ${nodeId} can answer the read once it has applied that much.`;
  }
  const isForwarded =
    "message" in fact &&
    fact.message.type === "ReadIndex" &&
    isClientRead(fact.message.requestId, context);
  if (isForwarded && fact.kind === "send") {
    return `${nodeId} is asked for a read, but its own data may be stale, so it asks ${fact.peer} how far the log is committed…`;
  }
  const leader =
    isForwarded || fact.kind === "read" ? stateIfStillLeader(event, context) : undefined;
  return leader === undefined ? null : confirmationText(leader, context);
}

/**
 * Explains why a read is waiting at this leader. Null unless the leader is confirming its
 * leadership (ReadIndex) for a client's read.
 */
export function confirmationText(leader: LiveEvent, context: LiveContext): string | null {
  const { nodeId, detail, configuration } = leader;
  const confirmedBy = readIndexConfirmers(detail, context);
  if (confirmedBy === null) return null;
  const waitClause = `${nodeId} holds a read until a majority confirms that it still leads`;
  if (
    !hasQuorum(configuration, (id) => confirmedBy.includes(id) || mayReach(nodeId, id, context))
  ) {
    return `${waitClause}. ${nodeId} cannot reach a majority, so it gives no answer rather than a stale one.`;
  }
  const countClause = `${nodeId} has ${describeQuorumCount(configuration, [nodeId, ...confirmedBy], "confirmations")}…`;
  return firstThatFits(
    `${waitClause}, as a newer leader could have newer data. ${countClause}`,
    `${waitClause}. ${countClause}`,
  );
}
