import { DecodeError } from "../errors.ts";
import { FRAME_BODY_MAX_BYTES, HELLO_BODY_MAX_BYTES } from "../limits.ts";
import type { RaftMessage } from "../raft-messages.ts";
import type { ClientReply, ClientRequest } from "../requests/index.ts";
import { REPLY_CODECS, REQUEST_CODECS } from "../requests/index.ts";
import type { MessageOf, MessageType, WireMessage } from "../wire-message.ts";
import type { Codec } from "./codec.ts";
import {
  fragmentCodec,
  helloCodec,
  helloRefusedCodec,
  historyUpdateCodec,
  pingCodec,
  pongCodec,
} from "./connection.ts";
import {
  preVoteCodec,
  preVoteReplyCodec,
  requestVoteCodec,
  requestVoteReplyCodec,
  timeoutNowCodec,
} from "./election.ts";
import { unpackFields, unpackHead } from "./body-reader.ts";
import { packFrame, packFrameParts, type TakePart } from "./body-writer.ts";
import {
  appendEntriesCodec,
  appendEntriesReplyCodec,
  readIndexCodec,
  readIndexReplyCodec,
} from "./replication.ts";
import { installSnapshotCodec, installSnapshotReplyCodec } from "./snapshot.ts";

/** What servers say to each other. A type without a codec does not compile. */
const RAFT_CODECS: { readonly [T in RaftMessage["type"]]: Codec<MessageOf<T>> } = {
  RequestVote: requestVoteCodec,
  RequestVoteReply: requestVoteReplyCodec,
  PreVote: preVoteCodec,
  PreVoteReply: preVoteReplyCodec,
  AppendEntries: appendEntriesCodec,
  AppendEntriesReply: appendEntriesReplyCodec,
  TimeoutNow: timeoutNowCodec,
  ReadIndex: readIndexCodec,
  ReadIndexReply: readIndexReplyCodec,
  InstallSnapshot: installSnapshotCodec,
  InstallSnapshotReply: installSnapshotReplyCodec,
};

/** By the type of the message. */
export const CODECS: { readonly [T in MessageType]: Codec<MessageOf<T>> } = {
  Hello: helloCodec,
  HelloRefused: helloRefusedCodec,
  HistoryUpdate: historyUpdateCodec,
  Ping: pingCodec,
  Pong: pongCodec,
  Fragment: fragmentCodec,
  ...RAFT_CODECS,
  ...REQUEST_CODECS,
  ...REPLY_CODECS,
};

const CODECS_BY_CODE: ReadonlyMap<unknown, Codec<WireMessage>> = new Map(
  Object.values(CODECS).map((codec) => [codec.code, codec as Codec<WireMessage>]),
);

/** Whether servers may say it to each other. */
export function isRaftMessage(message: WireMessage): message is RaftMessage {
  return Object.hasOwn(RAFT_CODECS, message.type);
}

/** Whether a client may say it to a node. */
export function isClientRequest(message: WireMessage): message is ClientRequest {
  return Object.hasOwn(REQUEST_CODECS, message.type);
}

/** Whether a node may say it to a client. */
export function isClientReply(message: WireMessage): message is ClientReply {
  return Object.hasOwn(REPLY_CODECS, message.type);
}

/**
 * The frame of `message`: length prefix and body (docs/reference/protocol.md). The caller owns the bytes
 * and may keep or change them. Field ranges are not checked here, the receiver checks them;
 * texts for people are cut to their limit.
 *
 * @throws EncodeError where the body would be over `FRAME_BODY_MAX_BYTES`, or over
 * `HELLO_BODY_MAX_BYTES` for a Hello or HelloRefused, or over `BODY_VALUES_MAX`, or an entry has no
 * encoding.
 */
export function encodeFrame(message: WireMessage): Uint8Array {
  const isFirstFrame = message.type === "Hello" || message.type === "HelloRefused";
  const bodyMaxBytes = isFirstFrame ? HELLO_BODY_MAX_BYTES : FRAME_BODY_MAX_BYTES;
  return packFrame(fieldsOf(message), bodyMaxBytes);
}

/**
 * Gives the bytes of {@link encodeFrame} to `take` in parts, and returns how many they are. Large bytes of the message are
 * a part of their own, without a copy: nobody may change them any more. For all but the first frame
 * of a connection.
 *
 * @throws EncodeError as {@link encodeFrame}.
 */
export function encodeFrameParts(message: WireMessage, take: TakePart): number {
  return packFrameParts(fieldsOf(message), FRAME_BODY_MAX_BYTES, take);
}

/**
 * The message in one frame's body. Every field is checked; fields behind those that this version
 * knows are ignored. Keys and values are views of `body`: copy what outlives it. Entries of an
 * AppendEntries share memory that outlives it.
 *
 * @throws DecodeError for anything else; it is then unsafe to go on with the connection.
 */
export function decodeBody(body: Uint8Array): WireMessage {
  try {
    const fields = unpackFields(body);
    const codec = CODECS_BY_CODE.get(fields[0]);
    if (codec === undefined) throw new DecodeError("unknownType", "an unknown message type");
    return codec.fromFields(fields);
  } catch (error) {
    if (error instanceof DecodeError) error.requestId = requestIdIn(body);
    throw error;
  }
}

/** An unknown type counts as a request: those of later versions begin with their id, too. */
function requestIdIn(body: Uint8Array): number | null {
  const [code, id] = unpackHead(body);
  const codec = CODECS_BY_CODE.get(code);
  const isRequest = codec === undefined || Object.values<unknown>(REQUEST_CODECS).includes(codec);
  return isRequest && typeof id === "number" && Number.isSafeInteger(id) && id >= 0 ? id : null;
}

function fieldsOf(message: WireMessage): unknown[] {
  // TypeScript cannot see that a message meets the codec of its own type.
  const codec = CODECS[message.type] as Codec<WireMessage>;
  return codec.toFields(message, codec.code);
}
