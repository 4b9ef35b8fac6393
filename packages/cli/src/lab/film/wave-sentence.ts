import { entriesBetween } from "../../dash/live/entries.ts";
import { firstThatFits, subjectAndVerb } from "../../dash/live/narration/narration.ts";
import type { SceneMessage } from "../../dash/diagram/scene.ts";
import { formatList } from "../../output/format-list.ts";
import { entriesText } from "../../playback/message-wording.ts";
import { isMessageEvent, type MessageFact, type TraceEvent } from "../../playback/trace-event.ts";

/** A clause about a group of followers that send or get the same message. */
type Wording = (followers: readonly string[]) => string;

/**
 * Says what a wave's messages carry. The live view keeps one sentence over several waves, as they
 * pass too quickly there. In a story, each wave is a step. Null if no drawn message has a wording.
 */
export function describeWave(
  events: readonly TraceEvent[],
  drawn: readonly SceneMessage[],
): string | null {
  const sends = events.filter(isMessageEvent).filter(({ fact }) => fact.kind === "send");
  const parts = drawn.flatMap(({ from, to, verdict }) => {
    const send = sends.findLast(({ nodeId, fact }) => nodeId === from && fact.peer === to);
    const wording = send === undefined ? null : wordingOf(send);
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
