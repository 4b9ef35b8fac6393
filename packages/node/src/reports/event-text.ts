import type {
  EventSeverity,
  LogIndex,
  NodeEventKind,
  NodeId,
  PreVote,
  RequestVote,
  Term,
} from "@quorate/wire";
import { isVoter, type RaftView } from "../raft/index.ts";

/** An event before it is given a sequence number and timestamps. */
export interface EventDraft {
  readonly kind: NodeEventKind;
  readonly severity: EventSeverity;
  /** A sentence whose subject, the node, is omitted. */
  readonly text: string;
  readonly details: Readonly<Record<string, string | number | boolean | null>>;
}

/** `287 ms`, `4.1 s`, `12 min`: two or three digits and a unit. */
export function formatDuration(durationMs: number): string {
  if (durationMs < 1000) return `${Math.round(durationMs)} ms`;
  const seconds = durationMs / 1000;
  if (seconds < 10) return `${seconds.toFixed(1)} s`;
  if (seconds < 120) return `${Math.round(seconds)} s`;
  const minutes = seconds / 60;
  return minutes < 120 ? `${Math.round(minutes)} min` : `${Math.round(minutes / 60)} h`;
}

/** `1041–1045 (5 entries)` or `1041`. */
export function formatRange(first: LogIndex, last: LogIndex): string {
  return first === last ? String(first) : `${first}–${last} (${last - first + 1} entries)`;
}

/** Why a campaign began: the leader is silent or down, or no leader is known. */
export function campaignText(
  leaderId: NodeId | null,
  silenceMs: number | null,
  leaderGone: boolean,
): string {
  if (leaderId === null) return "had no known leader";
  if (leaderGone) return `detected that leader ${leaderId} is down`;
  if (silenceMs === null) return `never heard from ${leaderId}`;
  return `heard nothing from ${leaderId} for ${formatDuration(silenceMs)}`;
}

/** Why a leader stepped down although it saw no higher term. */
export function reasonToStepDown(nodeId: NodeId, { isStalled, configuration }: RaftView): string {
  if (isStalled) return "its disk is stalled or full";
  return isVoter(configuration, nodeId)
    ? "lost contact with the majority"
    : "it is no longer a voter";
}

/** Why this node refused a vote, inferred from its own log, vote and leader (Raft §5.2, §5.4.1). */
export function refusalReason(request: RequestVote | PreVote, mine: RaftView): string {
  if (request.term < mine.currentTerm) return `the current term is already ${mine.currentTerm}`;
  const behind =
    request.lastLogTerm < mine.lastLogTerm ||
    (request.lastLogTerm === mine.lastLogTerm && request.lastLogIndex < mine.lastLogIndex);
  if (behind) {
    const its = position(request.lastLogIndex, request.lastLogTerm);
    return `its log ends at ${its}, behind this node's ${position(mine.lastLogIndex, mine.lastLogTerm)}`;
  }
  const votedElsewhere = mine.votedFor !== null && mine.votedFor !== request.candidateId;
  if (votedElsewhere && request.term === mine.currentTerm) {
    return `had voted for ${mine.votedFor} already`;
  }
  if (mine.leaderId !== null) return `${mine.leaderId} leads term ${mine.currentTerm}`;
  return "heard from a leader less than an election timeout ago";
}

function position(index: LogIndex, term: Term): string {
  return `${index}@${term}`;
}
