import {
  asBoolean,
  asBytes,
  asIdentifier,
  asIdentifierOrNull,
  asInteger,
} from "../codec/checks.ts";
import { plainCodec } from "../codec/plain-codec.ts";
import { LAB_CAPABILITY } from "../hello.ts";
import type { RequestId } from "../ids.ts";
import type { RequestDefinition } from "./definition.ts";

/** Asks for the next page of what the node's core was told and did. */
export interface ReadTraceRequest {
  readonly type: "ReadTrace";
  readonly requestId: RequestId;
  /** Both as the last page gave them; null and 0: from the oldest that the node remembers. */
  readonly bootId: string | null;
  readonly position: number;
}

export interface TracePage {
  readonly bootId: string;
  /** Where the next page begins. */
  readonly position: number;
  /** It does not follow the page before: it is the first, or the node has forgotten what lay between. */
  readonly isFresh: boolean;
  readonly hasMore: boolean;
  /** One line of a recording, in UTF-8 (docs/guides/recording.md). */
  readonly line: Uint8Array;
}

export interface ReadTraceReply extends TracePage {
  readonly type: "ReadTraceReply";
  readonly requestId: RequestId;
}

export const readTraceRequest: RequestDefinition<ReadTraceRequest, ReadTraceReply, "anyNode"> = {
  answeredBy: "anyNode",
  permission: "administer",
  effect: "read",
  capability: LAB_CAPABILITY,
  request: plainCodec("ReadTrace", 0x5c, {
    requestId: asInteger,
    bootId: asIdentifierOrNull,
    position: asInteger,
  }),
  replies: {
    ReadTraceReply: plainCodec("ReadTraceReply", 0x6c, {
      requestId: asInteger,
      bootId: asIdentifier,
      position: asInteger,
      isFresh: asBoolean,
      hasMore: asBoolean,
      line: asBytes,
    }),
  },
};
