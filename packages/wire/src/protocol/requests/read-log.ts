import {
  asArray,
  asInteger,
  asIntegerOrNull,
  asName,
  asText,
  TEXT_MAX_UNITS,
} from "../codec/checks.ts";
import { plainCodec } from "../codec/plain-codec.ts";
import { asShape, type Shape } from "../codec/shape.ts";
import { LAB_CAPABILITY } from "../hello.ts";
import type { LogIndex, RequestId } from "../ids.ts";
import type { EntryId } from "../log-entry.ts";
import type { RequestDefinition } from "./definition.ts";

/** Asks what entries of the node's own log say, committed or not. */
export interface ReadLogRequest {
  readonly type: "ReadLog";
  readonly requestId: RequestId;
  /** The last of them; null: the newest. */
  readonly lastIndex: LogIndex | null;
  /** A node tells 100 at most. */
  readonly count: number;
}

/** An entry, for people. */
export interface DescribedEntry extends EntryId {
  /** `noop`, `members`, `joint`, or the kind of its command: `put`, `txn`, … More may come. */
  readonly kind: string;
  /** `put a=1`. Long keys and values are cut. */
  readonly text: string;
}

export interface ReadLogReply {
  readonly type: "ReadLogReply";
  readonly requestId: RequestId;
  /** The oldest first. */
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
  permission: "administer",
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
