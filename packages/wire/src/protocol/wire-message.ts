import type { Fragment } from "./fragment.ts";
import type { Hello, HelloRefused } from "./hello.ts";
import type { HistoryUpdate } from "./history-update.ts";
import type { Ping, Pong } from "./ping.ts";
import type { RaftMessage } from "./raft-messages.ts";
import type { ClientReply, ClientRequest } from "./requests/index.ts";

/** Any message that a frame can carry. */
export type WireMessage =
  | Hello
  | HelloRefused
  | HistoryUpdate
  | Ping
  | Pong
  | Fragment
  | RaftMessage
  | ClientRequest
  | ClientReply;

/** Discriminates a {@link WireMessage}. */
export type MessageType = WireMessage["type"];

/** The message that carries this `type`. */
export type MessageOf<T extends MessageType> = Extract<WireMessage, { readonly type: T }>;
