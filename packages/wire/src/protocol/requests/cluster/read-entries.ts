import {
  asArray,
  asBoolean,
  asBytes,
  asIdentifier,
  asIdentifierOrNull,
  asInteger,
  type Check,
} from "../../codec/checks.ts";
import { plainCodec } from "../../codec/plain-codec.ts";
import { asShape, type Shape } from "../../codec/shape.ts";
import { LARGE_REVISIONS_CAPABILITY } from "../../hello.ts";
import type { ClusterId, OriginId, RequestId } from "../../ids.ts";
import type { EntryId } from "../../log-entry.ts";
import type { RequestDefinition } from "../definition.ts";

/**
 * A place in the log. A cluster whose disks were all reverted reuses indexes and terms, so it also
 * names a revision and an epoch that the reader has seen, at this entry or later.
 */
export interface LineagePosition extends EntryId {
  readonly revision: number;
  /** 0 if no epoch is known. */
  readonly epochNumber: number;
  readonly epochId: number;
}

/** Requests the applied entries that follow a position. A reply that ends the log is linearizable. */
export interface ReadEntriesRequest {
  readonly type: "ReadEntries";
  readonly requestId: RequestId;
  /** Null requests no entries, only the node's position. */
  readonly after: LineagePosition | null;
}

export interface ReadEntriesReply {
  readonly type: "ReadEntriesReply";
  readonly requestId: RequestId;
  readonly clusterId: ClusterId;
  /** Null until the lineage has an origin. */
  readonly origin: OriginId | null;
  /** The lineages that `origin` succeeded, newest first. */
  readonly replaces: readonly OriginId[];
  readonly hasApplication: boolean;
  /** The node's wall clock, in ms since 1970. */
  readonly timeMs: number;
  /** The node's last applied entry, with its revision and epoch. */
  readonly applied: LineagePosition;
  /** The next entry is no longer in this node's log. */
  readonly isCompacted: boolean;
  /** The position is not part of this node's lineage. */
  readonly isForked: boolean;
  /** Consecutive entries, as `encodeEntries` writes them. They may end before `applied`. */
  readonly records: Uint8Array;
  /** Absent from a node of 0.3.0. */
  readonly summary?: EntrySummary;
}

/** Bounds the leaders' wall-clock times in some commands. A command without one may have any time. */
export interface StampRange {
  readonly earliestMs: number;
  readonly latestMs: number;
}

/** What an archiver must know of a reply, without decoding its commands. */
export interface EntrySummary {
  /** The reply's `timeMs` is from the clock that stamps commands. */
  readonly isLeader: boolean;
  /** The revision is still that of the request, and the entries only renew leases and sessions or keep house. */
  readonly isRoutine: boolean;
  /** Null if there are no commands. */
  readonly stamps: StampRange | null;
}

export const asStampRange: Check<StampRange> = (value, field) =>
  asShape(value, field, { earliestMs: asInteger, latestMs: asInteger });

const SUMMARY: Shape<EntrySummary> = {
  isLeader: asBoolean,
  isRoutine: asBoolean,
  stamps: (value, field) => (value === null ? null : asStampRange(value, field)),
};

const POSITION: Shape<LineagePosition> = {
  index: asInteger,
  term: asInteger,
  revision: asInteger,
  epochNumber: asInteger,
  epochId: asInteger,
};

const asPosition: Check<LineagePosition> = (value, field) => asShape(value, field, POSITION);

const REPLY = plainCodec<Omit<ReadEntriesReply, "summary">>("ReadEntriesReply", 0x9b, {
  requestId: asInteger,
  clusterId: asIdentifier,
  origin: asIdentifierOrNull,
  replaces: (value, field) => asArray(value, field, asIdentifier),
  hasApplication: asBoolean,
  timeMs: asInteger,
  applied: asPosition,
  isCompacted: asBoolean,
  isForked: asBoolean,
  records: asBytes,
});

export const readEntriesRequest: RequestDefinition<
  ReadEntriesRequest,
  ReadEntriesReply,
  "anyMember"
> = {
  answeredBy: "anyMember",
  permission: "backup",
  effect: "read",
  // Both came in one release.
  capability: LARGE_REVISIONS_CAPABILITY,
  request: plainCodec("ReadEntries", 0x93, {
    requestId: asInteger,
    after: (value, field) => (value === null ? null : asPosition(value, field)),
  }),
  replies: {
    ReadEntriesReply: {
      code: REPLY.code,
      toFields: (m, code) => [
        ...REPLY.toFields(m, code),
        ...(m.summary === undefined ? [] : [m.summary]),
      ],
      fromFields: (fields) => {
        const [reply, summary] = [REPLY.fromFields(fields), fields[11] ?? null];
        if (summary === null) return reply;
        return { ...reply, summary: asShape(summary, "ReadEntriesReply.summary", SUMMARY) };
      },
    },
  },
};
