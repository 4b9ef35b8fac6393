import type { AppendEntriesReply, InstallSnapshot } from "@quorate/wire";
import type { LoggedEntry } from "../../playback/node-detail.ts";
import type { Append, Exchanged, TraceEvent } from "../../playback/trace-event.ts";
import type { SceneMessage } from "../diagram/scene.ts";
import { between, named } from "./entries.ts";
import { confirmers, isClientRead, type Situation } from "./situation.ts";

type Labels = Pick<SceneMessage, "label" | "shortLabel" | "isRoutine">;

function notable(label: string, shortLabel = label): Labels {
  return { label, shortLabel, isRoutine: false };
}

export function labelsOf(event: TraceEvent<Exchanged>, situation: Situation): Labels {
  const { message } = event.fact;
  if ("requestId" in message && !isClientRead(message.requestId, situation)) {
    return { label: message.type, isRoutine: true };
  }
  switch (message.type) {
    case "AppendEntries":
      return appendLabels(message, event, situation);
    case "AppendEntriesReply":
      return message.success ? successLabels(message, event, situation) : rejectionLabels(message);
    case "RequestVoteReply":
      return message.voteGranted
        ? notable("vote granted", "vote")
        : notable("vote refused", "no vote");
    case "PreVoteReply":
      return message.voteGranted
        ? notable("pre-vote granted", "pre-vote")
        : notable("pre-vote refused", "no pre-vote");
    case "InstallSnapshot":
      return chunkLabels(message);
    case "InstallSnapshotReply":
      if (message.lastIncludedIndex === 0) {
        return notable(`rejected: term is ${message.term}`, "rejected");
      }
      return message.installed
        ? notable(`has 1-${message.lastIncludedIndex}`)
        : notable("next chunk");
    case "ReadIndexReply":
      return notable(message.readIndex === null ? "read refused" : `read at ${message.readIndex}`);
    default:
      return notable(message.type);
  }
}

function chunkLabels({ lastIncludedIndex, offset, done }: InstallSnapshot): Labels {
  const chunk = done ? "last chunk" : "chunk";
  const part = offset === 0 && done ? `1-${lastIncludedIndex}` : chunk;
  return notable(`InstallSnapshot ${part}`, "snapshot");
}

function appendLabels(message: Append, event: TraceEvent, situation: Situation): Labels {
  const { prevLogIndex, prevLogTerm, lastIndex, lastTerm, term } = message;
  if (lastIndex === prevLogIndex) return heartbeatLabels(message, event, situation);
  if (lastIndex > prevLogIndex + 1) {
    const range = `${prevLogIndex + 1}-${lastIndex}`;
    const isRoutine = isBookkeeping(between(event, prevLogIndex, lastIndex), term, situation);
    return { label: `AppendEntries ${range}`, shortLabel: `entries ${range}`, isRoutine };
  }
  // A receiver that has rejected the message may have another entry at its index.
  const carried = between(event, prevLogIndex, lastIndex).filter((one) => one.term === lastTerm);
  const [{ name } = { name: carried[0]?.kind === "noop" ? "no-op" : null }] = named(
    carried,
    situation,
  );
  if (name !== null) return notable(`AppendEntries ${name.replace(/^entry /u, "")}`, name);
  return {
    label: `AppendEntries ${lastIndex}`,
    shortLabel: `entry ${lastIndex}`,
    isRoutine: prevLogTerm === term,
  };
}

function heartbeatLabels(message: Append, event: TraceEvent, situation: Situation): Labels {
  const { previous, detail, fact } = event;
  if (fact.kind === "send" && previous?.type === "AppendEntries") {
    if (message.round > previous.round && confirmers(detail, situation) !== null) {
      return notable("heartbeat: still leader?", "still leader?");
    }
    const committed = named(
      between(event, previous.leaderCommit, message.leaderCommit),
      situation,
    ).at(-1);
    if (committed !== undefined) {
      const isLast = committed.isWrite && committed.index === message.leaderCommit;
      return notable(
        `commit ${isLast ? committed.name : `up to ${message.leaderCommit}`}`,
        "commit",
      );
    }
  }
  return { label: "heartbeat", isRoutine: true };
}

function successLabels(
  reply: AppendEntriesReply,
  event: TraceEvent<Exchanged>,
  situation: Situation,
): Labels {
  const { prevLogIndex, matchIndex, round } = reply;
  const stored = between(event, prevLogIndex, matchIndex);
  if (stored.length > 0 && !isBookkeeping(stored, reply.term, situation)) {
    return notable(`stored up to ${matchIndex}`, `stored ${matchIndex}`);
  }
  const { previous } = event;
  const isEcho =
    previous?.type === reply.type && round > previous.round && isReadRound(reply, situation);
  if (isEcho) return notable("confirmed");
  const peer = situation.events.findLast(
    ({ nodeId, atMs }) => nodeId === event.fact.peer && atMs <= event.atMs,
  );
  // "ok" would suggest that the two logs are equal.
  return matchIndex < Math.max(event.after.lastIndex, peer?.after.lastIndex ?? 0)
    ? { label: `matches up to ${matchIndex}`, shortLabel: `matches ${matchIndex}`, isRoutine: true }
    : { label: "ok", isRoutine: true };
}

/** Whether these are entries that the leader of `term` has added for itself, after its no-op. */
function isBookkeeping(
  entries: readonly LoggedEntry[],
  term: number,
  situation: Situation,
): boolean {
  return (
    entries.length > 0 &&
    entries.every((one) => one.term === term && one.kind !== "noop") &&
    named(entries, situation).length === 0
  );
}

function isReadRound({ term, round }: AppendEntriesReply, situation: Situation): boolean {
  return situation.recent.some(
    ({ fact, detail }) =>
      fact.kind === "send" &&
      fact.message.type === "AppendEntries" &&
      fact.message.term === term &&
      fact.message.round === round &&
      confirmers(detail, situation) !== null,
  );
}

function rejectionLabels({
  term,
  prevLogIndex,
  conflictIndex,
  conflictTerm,
}: AppendEntriesReply): Labels {
  if (conflictIndex === 0) return notable(`rejected: term is ${term}`, "rejected");
  const why =
    conflictTerm === null
      ? `log ends at ${conflictIndex - 1}`
      : `${prevLogIndex} is of term ${conflictTerm}`;
  return notable(`rejected: ${why}`, "rejected");
}
