import type { AppendEntriesReply, InstallSnapshot } from "@quorate/wire";
import type { LoggedEntry } from "../../playback/node-detail.ts";
import type { AppendEntriesSummary, MessageFact, TraceEvent } from "../../playback/trace-event.ts";
import type { SceneMessage } from "../diagram/scene.ts";
import { entriesBetween, userVisibleEntries } from "./entries.ts";
import { readIndexConfirmers, isClientRead, type LiveContext } from "./live-context.ts";

/**
 * How the dashboard labels a Raft message. A routine message, such as a heartbeat, is drawn
 * faintly.
 */
type Labels = Pick<SceneMessage, "label" | "shortLabel" | "isRoutine">;

function prominentLabels(label: string, shortLabel = label): Labels {
  return { label, shortLabel, isRoutine: false };
}

export function messageLabels(event: TraceEvent<MessageFact>, context: LiveContext): Labels {
  const { message } = event.fact;
  if ("requestId" in message && !isClientRead(message.requestId, context)) {
    return { label: message.type, isRoutine: true };
  }
  switch (message.type) {
    case "AppendEntries":
      return appendLabels(message, event, context);
    case "AppendEntriesReply":
      return message.success ? successLabels(message, event, context) : rejectionLabels(message);
    case "RequestVoteReply":
      return message.voteGranted
        ? prominentLabels("vote granted", "vote")
        : prominentLabels("vote refused", "no vote");
    case "PreVoteReply":
      return message.voteGranted
        ? prominentLabels("pre-vote granted", "granted")
        : prominentLabels("pre-vote refused", "refused");
    case "InstallSnapshot":
      return snapshotChunkLabels(message);
    case "InstallSnapshotReply":
      if (message.lastIncludedIndex === 0) {
        return prominentLabels(`rejected: term is ${message.term}`, "rejected");
      }
      return message.installed
        ? prominentLabels(`has 1-${message.lastIncludedIndex}`)
        : prominentLabels("next chunk");
    case "ReadIndexReply":
      return prominentLabels(
        message.readIndex === null ? "read refused" : `read at ${message.readIndex}`,
      );
    default:
      return prominentLabels(message.type);
  }
}

function snapshotChunkLabels({ lastIncludedIndex, offset, done }: InstallSnapshot): Labels {
  const chunk = done ? "last chunk" : "chunk";
  const part = offset === 0 && done ? `1-${lastIncludedIndex}` : chunk;
  return prominentLabels(`InstallSnapshot ${part}`, "snapshot");
}

function appendLabels(
  message: AppendEntriesSummary,
  event: TraceEvent,
  context: LiveContext,
): Labels {
  const { prevLogIndex, prevLogTerm, lastIndex, lastTerm, term } = message;
  if (lastIndex === prevLogIndex) return heartbeatLabels(message, event, context);
  if (lastIndex > prevLogIndex + 1) {
    const range = `${prevLogIndex + 1}-${lastIndex}`;
    const isRoutine = areAllInternalEntries(
      entriesBetween(event, prevLogIndex, lastIndex),
      term,
      context,
    );
    return { label: `AppendEntries ${range}`, shortLabel: `entries ${range}`, isRoutine };
  }
  // The entry is looked up in this node's log, so check the entry's term too. A node that rejected
  // the message may have a different entry at that index.
  const sentEntries = entriesBetween(event, prevLogIndex, lastIndex).filter(
    (entry) => entry.term === lastTerm,
  );
  const [{ name } = { name: sentEntries[0]?.kind === "noop" ? "no-op" : null }] =
    userVisibleEntries(sentEntries, context);
  if (name !== null) return prominentLabels(`AppendEntries ${name.replace(/^entry /u, "")}`, name);
  return {
    label: `AppendEntries ${lastIndex}`,
    shortLabel: `entry ${lastIndex}`,
    isRoutine: prevLogTerm === term,
  };
}

function heartbeatLabels(
  message: AppendEntriesSummary,
  event: TraceEvent,
  context: LiveContext,
): Labels {
  const { previousMessage, detail, fact } = event;
  if (fact.kind === "send" && previousMessage?.type === "AppendEntries") {
    if (message.round > previousMessage.round && readIndexConfirmers(detail, context) !== null) {
      return prominentLabels("heartbeat: still leader?", "still leader?");
    }
    const lastNewlyCommitted = userVisibleEntries(
      entriesBetween(event, previousMessage.leaderCommit, message.leaderCommit),
      context,
    ).at(-1);
    if (lastNewlyCommitted !== undefined) {
      const isWriteAtCommitIndex =
        lastNewlyCommitted.isWrite && lastNewlyCommitted.index === message.leaderCommit;
      return prominentLabels(
        `commit ${isWriteAtCommitIndex ? lastNewlyCommitted.name : `up to ${message.leaderCommit}`}`,
        "commit",
      );
    }
  }
  return { label: "heartbeat", isRoutine: true };
}

function successLabels(
  reply: AppendEntriesReply,
  event: TraceEvent<MessageFact>,
  context: LiveContext,
): Labels {
  const { prevLogIndex, matchIndex, round } = reply;
  const stored = entriesBetween(event, prevLogIndex, matchIndex);
  if (stored.length > 0 && !areAllInternalEntries(stored, reply.term, context)) {
    return prominentLabels(`stored up to ${matchIndex}`, `stored ${matchIndex}`);
  }
  const { previousMessage } = event;
  const confirmsLeadershipForRead =
    previousMessage?.type === reply.type &&
    round > previousMessage.round &&
    answersHeartbeatForRead(reply, context);
  if (confirmsLeadershipForRead) return prominentLabels("confirmed");
  const latestPeerEvent = context.events.findLast(
    ({ nodeId, atMs }) => nodeId === event.fact.peer && atMs <= event.atMs,
  );
  // If either log goes beyond matchIndex, avoid the label "ok", which would suggest that the logs
  // are equal.
  return matchIndex < Math.max(event.after.lastIndex, latestPeerEvent?.after.lastIndex ?? 0)
    ? { label: `matches up to ${matchIndex}`, shortLabel: `matches ${matchIndex}`, isRoutine: true }
    : { label: "ok", isRoutine: true };
}

/**
 * Whether all entries are from `term` and were written by the cluster for its own maintenance.
 * Users' writes, membership changes and a new leader's no-op do not count as maintenance.
 */
function areAllInternalEntries(
  entries: readonly LoggedEntry[],
  term: number,
  context: LiveContext,
): boolean {
  return (
    entries.length > 0 &&
    entries.every((entry) => entry.term === term && entry.kind !== "noop") &&
    userVisibleEntries(entries, context).length === 0
  );
}

/** Whether the reply answers a round of heartbeats that a client's read was waiting for. */
function answersHeartbeatForRead(
  { term, round }: AppendEntriesReply,
  context: LiveContext,
): boolean {
  return context.recentEvents.some(
    ({ fact, detail }) =>
      fact.kind === "send" &&
      fact.message.type === "AppendEntries" &&
      fact.message.term === term &&
      fact.message.round === round &&
      readIndexConfirmers(detail, context) !== null,
  );
}

function rejectionLabels({
  term,
  prevLogIndex,
  conflictIndex,
  conflictTerm,
}: AppendEntriesReply): Labels {
  if (conflictIndex === 0) return prominentLabels(`rejected: term is ${term}`, "rejected");
  const reason =
    conflictTerm === null
      ? `log ends at ${conflictIndex - 1}`
      : `${prevLogIndex} is of term ${conflictTerm}`;
  return prominentLabels(`rejected: ${reason}`, "rejected");
}
