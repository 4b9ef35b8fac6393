import { allVoters, type SavedCheckpoint } from "@quorate/node/playback";
import type { NodeId, RaftMessage, Role } from "@quorate/wire";
import { decodeBody, encodeFrame, FRAME_PREFIX_BYTES, isIdentifier } from "@quorate/wire";
import { messageOf, type Row } from "@quorate/wire/trace";

/** A `trace` line of a recording. The file is untrusted, so each value is validated on use. */
export interface TraceLine {
  readonly version: unknown;
  readonly nodeId: NodeId;
  readonly checkpoint?: SavedCheckpoint;
  readonly rows: readonly Row[];
}

/**
 * The most log entries allowed in a checkpoint, which is a node's saved Raft state. The limit is
 * needed because a replay holds every entry in memory. Real nodes never exceed it.
 */
const CHECKPOINT_ENTRIES_MAX = 1_000_000;

const ROLES: readonly Role[] = ["follower", "preCandidate", "candidate", "leader"];

export function parseUint(value: unknown): number {
  if (typeof value === "number" && Number.isSafeInteger(value) && value >= 0) return value;
  throw new Error("a number is invalid");
}

export function parseTimestamp(value: unknown): number {
  if (typeof value === "number" && Number.isFinite(value)) return value;
  throw new Error("a time is invalid");
}

export function parseNodeId(value: unknown): NodeId {
  if (typeof value === "string" && isIdentifier(value)) return value;
  throw new Error("a node id is invalid");
}

export function parseRole(value: unknown): Role {
  const role = ROLES.find((one) => one === value);
  if (role === undefined) throw new Error("a role is invalid");
  return role;
}

/**
 * Validates those values of a checkpoint that may be displayed. The Raft core loads a checkpoint
 * without any checks. `image` is the core's state without its log, and `image.plain` holds the
 * fields that are stored as plain JSON.
 */
export function validateCheckpoint({ terms, image }: SavedCheckpoint): void {
  const { votedFor, leaderId } = image.plain;
  const [baseConfiguration, configurationsInLog] = image.configurations;
  const members = [baseConfiguration, ...configurationsInLog].flatMap(({ configuration }) => [
    ...allVoters(configuration),
    ...configuration.learners,
  ]);
  for (const id of [votedFor, leaderId]) if (id !== null) parseNodeId(id);
  for (const id of members) parseNodeId(id);
  for (const { term } of [image.beforeFirst, ...terms]) parseUint(term);
  if (terms.reduce((sum, { count }) => sum + parseUint(count), 0) > CHECKPOINT_ENTRIES_MAX) {
    throw new Error("the log is too long");
  }
}

/**
 * Parses the message of a `send` or `receive` row, and validates it as if it had arrived over the
 * network.
 */
export function parseAndValidateMessage(row: Row): RaftMessage {
  const message = messageOf(row);
  // AppendEntries and their replies make up almost all of a busy trace. For speed, they are checked
  // by hand instead of being encoded and decoded.
  if (message.type === "AppendEntries") {
    const { term, prevLogIndex, prevLogTerm, leaderCommit } = message;
    for (const value of [term, prevLogIndex, prevLogTerm, leaderCommit]) parseUint(value);
    for (const entry of message.entries) parseUint(parseUint(entry.index) + parseUint(entry.term));
    return message;
  }
  if (message.type === "AppendEntriesReply") {
    const { term, prevLogIndex, matchIndex, conflictIndex, conflictTerm } = message;
    for (const value of [term, prevLogIndex, matchIndex, conflictIndex]) parseUint(value);
    parseUint(conflictTerm ?? 0);
    return message;
  }
  const withoutData = message.type === "InstallSnapshot" ? { ...message, data: NO_BYTES } : message;
  return decodeBody(encodeFrame(withoutData).subarray(FRAME_PREFIX_BYTES)) as RaftMessage;
}

const NO_BYTES = new Uint8Array(0);
