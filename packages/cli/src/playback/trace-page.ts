import { allVoters, type SavedCheckpoint } from "@quorate/node/playback";
import type { NodeId, RaftMessage, Role } from "@quorate/wire";
import { decodeBody, encodeFrame, FRAME_PREFIX_BYTES, isIdentifier } from "@quorate/wire";
import { messageOf, type Row } from "@quorate/wire/trace";

/**
 * One part of a node's trace of Raft events, stored as a `trace` line in a recording file. Each of
 * the `rows` is one event, encoded as an array. `checkpoint` is the node's Raft state before those
 * events. The file is untrusted, so each value is validated on use.
 */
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
 * Validates the node ids and terms in a checkpoint, which may be displayed, and the length of its
 * log. This is needed because the Raft core loads a checkpoint without any checks.
 *
 * `terms` has the terms of the log entries, run-length encoded. `image` is the rest of the Raft
 * state: `image.plain` has the fields that are stored as plain JSON, and `image.beforeFirst`
 * identifies the entry just before the start of the log.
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
  // Other messages are validated by encoding and decoding them. That is too slow for AppendEntries
  // and their replies, which make up almost all of a busy node's trace. So their fields are checked
  // directly.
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
