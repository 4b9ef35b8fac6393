import {
  asBoolean,
  asBytes,
  asIdentifier,
  asIdentifierOrNull,
  asInteger,
} from "../../codec/checks.ts";
import { plainCodec } from "../../codec/plain-codec.ts";
import { LAB_CAPABILITY } from "../../hello.ts";
import type { RequestId } from "../../ids.ts";
import type { RequestDefinition } from "../definition.ts";

/** Requests the next page of the trace of the core's inputs and outputs. */
export interface ReadTraceRequest {
  readonly type: "ReadTrace";
  readonly requestId: RequestId;
  /** Both are copied from the previous page. Null and 0 start at the oldest retained record. */
  readonly bootId: string | null;
  readonly position: number;
}

export interface TracePage {
  readonly bootId: string;
  /** Where the next page begins. */
  readonly position: number;
  /**
   * This page does not continue the previous one: it is the first, or the records in between were
   * evicted.
   */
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
  permission: "root",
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
