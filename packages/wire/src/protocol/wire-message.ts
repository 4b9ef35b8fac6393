import * as t from "./codec/schema.ts";
import { FRAGMENT } from "./fragment.ts";
import { HELLO, HELLO_REFUSED } from "./hello.ts";
import { HISTORY_UPDATE } from "./history-update.ts";
import { PING, PONG } from "./ping.ts";
import type { RaftMessage } from "./raft-messages.ts";
import type { ClientReply, ClientRequest } from "./requests/index.ts";

export const CONNECTION_CODECS = t.byType(
  HELLO,
  HELLO_REFUSED,
  HISTORY_UPDATE,
  PING,
  PONG,
  FRAGMENT,
);
type ConnectionMessage = t.Of<(typeof CONNECTION_CODECS)[keyof typeof CONNECTION_CODECS]>;

/** Any message that a frame can carry. */
export type WireMessage = ConnectionMessage | RaftMessage | ClientRequest | ClientReply;

/** Discriminates a {@link WireMessage}. */
export type MessageType = WireMessage["type"];

/** The message that carries this `type`. */
export type MessageOf<T extends MessageType> = Extract<WireMessage, { readonly type: T }>;
