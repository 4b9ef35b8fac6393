import { entriesBetween } from "../../dash/live/entries.ts";
import { firstThatFits, subjectAndVerb } from "../../dash/live/narration/narration.ts";
import { isBookkeepingEntry } from "../../dash/diagram/scene-facts.ts";
import type { Scene } from "../../dash/diagram/scene.ts";
import { formatList } from "../../output/format-list.ts";
import { entriesText } from "../../playback/message-wording.ts";
import { isMessageEvent, type MessageFact, type TraceEvent } from "../../playback/trace-event.ts";

/** A clause about a group of followers that send or get the same message. */
type Wording = (followers: readonly string[]) => string;

/**
 * Says what a wave's messages carry. The live view keeps one sentence over several waves, as they
 * pass too quickly there. In a story, each wave is a step. Null if no drawn message has a wording.
 * A message about bookkeeping has none, because the logs fold those entries.
 */
export function describeWave(events: readonly TraceEvent[], scene: Scene): string | null {
  const sends = events.filter(isMessageEvent).filter(({ fact }) => fact.kind === "send");
  const parts = scene.messages.flatMap(({ from, to, verdict, label }) => {
    const send = sends.findLast(
      ({ nodeId, fact }) => nodeId === from && fact.peer === to && agreesWithLabel(fact, label),
    );
    const wording = send === undefined || isAboutBookkeeping(send, scene) ? null : wordingOf(send);
    if (send === undefined || wording === null) return [];
    const follower = send.fact.message.type.endsWith("Reply") ? send.nodeId : send.fact.peer;
    const loss = verdict === "lost" ? ", but the message is lost" : "";
    return [{ follower, wording: (ids: readonly string[]) => wording(ids) + loss }];
  });
  const clauses = Array.from(Map.groupBy(parts, ({ wording }) => wording([])).values(), (group) =>
    group[0]?.wording(group.map(({ follower }) => follower).toSorted()),
  );
  if (clauses.length === 0) return null;
  return firstThatFits(
    ...clauses.map((_, omitted) => `${clauses.slice(0, clauses.length - omitted).join("; ")}.`),
  );
}

/** A link shows one arrow, which may be an earlier reply that is still on its way. */
function agreesWithLabel({ message }: MessageFact, label: string): boolean {
  const drawnIndex = /up to (\d+)/u.exec(label)?.[1];
  if (message.type !== "AppendEntriesReply" || drawnIndex === undefined) return true;
  return message.matchIndex === Number(drawnIndex);
}

/** Whether the message carries, acknowledges or commits entries, and all of them are bookkeeping. */
function isAboutBookkeeping(send: TraceEvent<MessageFact>, { nodes }: Scene): boolean {
  const [afterIndex, lastIndex] = subjectOf(send);
  const log = nodes.find(({ id }) => id === send.nodeId)?.internals?.log ?? [];
  const entries = log.filter(({ index }) => afterIndex < index && index <= lastIndex);
  return entries.length > 0 && entries.every(isBookkeepingEntry);
}

function subjectOf({
  fact: { message },
  previousMessage,
}: TraceEvent<MessageFact>): [afterIndex: number, lastIndex: number] {
  if (message.type === "AppendEntriesReply" && message.success) {
    return [message.prevLogIndex, message.matchIndex];
  }
  if (message.type !== "AppendEntries") return [0, 0];
  if (message.lastIndex > message.prevLogIndex) return [message.prevLogIndex, message.lastIndex];
  return previousMessage?.type === message.type
    ? [previousMessage.leaderCommit, message.leaderCommit]
    : [0, 0];
}

function wordingOf(send: TraceEvent<MessageFact>): Wording | null {
  const { nodeId, fact, previousMessage } = send;
  const { message, peer } = fact;
  if (message.type === "AppendEntries") {
    const { prevLogIndex, lastIndex, leaderCommit } = message;
    if (lastIndex > prevLogIndex) {
      const isJoint = entriesBetween(send, prevLogIndex, lastIndex).some(
        ({ kind }) => kind === "joint",
      );
      const entries =
        entriesText(prevLogIndex + 1, lastIndex) + (isJoint ? " (with C_old,new)" : "");
      return (ids) => `${nodeId} sends ${entries} to ${formatList(ids)}`;
    }
    if (previousMessage?.type === message.type && previousMessage.leaderCommit < leaderCommit) {
      return (ids) => `${nodeId} tells ${formatList(ids)} that entry ${leaderCommit} is committed`;
    }
    const check =
      prevLogIndex === 0 ? "" : `, which also compares the logs at entry ${prevLogIndex}`;
    return (ids) => `${nodeId} sends ${formatList(ids)} a heartbeat${check}`;
  }
  if (message.type === "ReadIndexReply" && message.readIndex !== null) {
    const { readIndex } = message;
    return () => `${nodeId} tells ${peer} that the log is committed up to entry ${readIndex}`;
  }
  if (message.type !== "AppendEntriesReply") return null;
  if (!message.success) {
    const reason =
      message.conflictIndex === 0
        ? `term ${message.term} has begun`
        : `the logs differ at entry ${message.prevLogIndex}`;
    return (ids) => `${subjectAndVerb(ids, "tells", "tell")} ${peer} that ${reason}`;
  }
  if (message.matchIndex > message.prevLogIndex) {
    return (ids) =>
      `${subjectAndVerb(ids, "has", "have")} stored the log up to entry ${message.matchIndex}, and ${ids.length === 1 ? "tells" : "tell"} ${peer}`;
  }
  const match =
    message.matchIndex === 0 ? "" : `: the logs match up to entry ${message.matchIndex}`;
  return (ids) => `${subjectAndVerb(ids, "confirms", "confirm")} ${peer} as the leader${match}`;
}
