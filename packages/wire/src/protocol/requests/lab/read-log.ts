import {
  asArray,
  asInteger,
  asIntegerOrNull,
  asName,
  asText,
  TEXT_MAX_UNITS,
} from "../../codec/checks.ts";
import { plainCodec } from "../../codec/plain-codec.ts";
import { asShape, type Shape } from "../../codec/shape.ts";
import { LAB_CAPABILITY } from "../../hello.ts";
import type { LogIndex, RequestId } from "../../ids.ts";
import type { EntryId } from "../../log-entry.ts";
import type { RequestDefinition } from "../definition.ts";

/** Requests descriptions of entries in the node's own log, committed or not. */
export interface ReadLogRequest {
  readonly type: "ReadLog";
  readonly requestId: RequestId;
  /** Index of the last entry to return. Null means the latest. */
  readonly lastIndex: LogIndex | null;
  /** A node returns at most 100. */
  readonly count: number;
}

/** A human-readable description of an entry. */
export interface DescribedEntry extends EntryId {
  /**
   * `noop`, `members`, `joint`, or the kind of command: `put`, `txn`, … More kinds may be added.
   */
  readonly kind: string;
  /** For example `put a=1`. Long keys and values are truncated. */
  readonly text: string;
}

export interface ReadLogReply {
  readonly type: "ReadLogReply";
  readonly requestId: RequestId;
  /** Oldest first. */
  readonly entries: readonly DescribedEntry[];
}

const ENTRY: Shape<DescribedEntry> = {
  index: asInteger,
  term: asInteger,
  kind: asName,
  text: (value, field) => asText(value, field, TEXT_MAX_UNITS),
};

export const readLogRequest: RequestDefinition<ReadLogRequest, ReadLogReply, "anyNode"> = {
  answeredBy: "anyNode",
  permission: "root",
  effect: "read",
  capability: LAB_CAPABILITY,
  request: plainCodec("ReadLog", 0x5b, {
    requestId: asInteger,
    lastIndex: asIntegerOrNull,
    count: asInteger,
  }),
  replies: {
    ReadLogReply: plainCodec("ReadLogReply", 0x6b, {
      requestId: asInteger,
      entries: (value, field) => asArray(value, field, (entry) => asShape(entry, field, ENTRY)),
    }),
  },
};
