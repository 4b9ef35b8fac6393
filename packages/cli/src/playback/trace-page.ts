import type { Configuration, EntryId, NodeId, RaftMessage, Role } from "@quorate/wire";
import { decodeBody, encodeFrame, FRAME_PREFIX_BYTES, isIdentifier } from "@quorate/wire";
import { messageOf, type Row } from "@quorate/wire/trace";

/** A `trace` line of a recording. It may come from any file, so each value is checked on use. */
export interface TraceLine {
  readonly version: unknown;
  readonly nodeId: NodeId;
  readonly checkpoint?: Checkpoint;
  readonly rows: readonly Row[];
}

export interface PlacedConfiguration {
  readonly index: number;
  readonly configuration: Configuration;
}

/** The parts of a core's saved state that playback needs. */
export interface Checkpoint {
  readonly terms: readonly { readonly term: number; readonly count: number }[];
  readonly image: {
    readonly plain: {
      readonly config: { readonly electionTicks: number; readonly leaseReads: boolean };
      readonly role: Role;
      readonly currentTerm: number;
      readonly votedFor: NodeId | null;
      readonly leaderId: NodeId | null;
      readonly leaderSilenceTicks: number;
      readonly commitIndex: number;
      readonly voteFloor: EntryId | null;
    };
    readonly beforeFirst: EntryId;
    readonly persistence: {
      readonly durableIndex: number;
      readonly inFlightTicks: number;
      readonly inFlight: {
        readonly hardState: { readonly currentTerm: number } | null;
        readonly lastIndex: number;
      } | null;
      readonly nextSequence: number;
    };
    readonly configurations: readonly [PlacedConfiguration, readonly PlacedConfiguration[]];
    readonly votes: readonly (readonly [NodeId, boolean])[];
    readonly leader: { readonly noopIndex: number } | null;
  };
}

const ROLES: readonly Role[] = ["follower", "preCandidate", "candidate", "leader"];

export function whole(value: unknown): number {
  if (typeof value === "number" && Number.isSafeInteger(value) && value >= 0) return value;
  throw new Error("a number is invalid");
}

export function timeOf(value: unknown): number {
  if (typeof value === "number" && Number.isFinite(value)) return value;
  throw new Error("a time is invalid");
}

export function nodeIdOf(value: unknown): NodeId {
  if (typeof value === "string" && isIdentifier(value)) return value;
  throw new Error("a node id is invalid");
}

export function roleOf(value: unknown): Role {
  const role = ROLES.find((one) => one === value);
  if (role === undefined) throw new Error("a role is invalid");
  return role;
}

/** The message of a `send` or `receive` row, with the guarantees of the wire decoder. */
export function checkedMessage(cells: Row): RaftMessage {
  const message = messageOf(cells);
  // These two make up almost all of a busy trace, so they avoid the codec.
  if (message.type === "AppendEntries") {
    const { term, prevLogIndex, prevLogTerm, leaderCommit } = message;
    for (const value of [term, prevLogIndex, prevLogTerm, leaderCommit]) whole(value);
    for (const entry of message.entries) whole(whole(entry.index) + whole(entry.term));
    return message;
  }
  if (message.type === "AppendEntriesReply") {
    const { term, prevLogIndex, matchIndex, conflictIndex, conflictTerm } = message;
    for (const value of [term, prevLogIndex, matchIndex, conflictIndex]) whole(value);
    whole(conflictTerm ?? 0);
    return message;
  }
  const light = message.type === "InstallSnapshot" ? { ...message, data: NO_BYTES } : message;
  return decodeBody(encodeFrame(light).subarray(FRAME_PREFIX_BYTES)) as RaftMessage;
}

const NO_BYTES = new Uint8Array(0);
