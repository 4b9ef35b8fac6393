import { asBytes, asInteger, asIntegerOrNull } from "../../codec/checks.ts";
import { plainCodec } from "../../codec/plain-codec.ts";
import type { RequestId } from "../../ids.ts";
import { RECOVERY_CAPABILITY } from "../../recovery.ts";
import type { RequestDefinition } from "../definition.ts";

/**
 * Reads a part of a sealed node's copy: a backup file of its whole log, committed or not. The first
 * request makes the node write it.
 */
export interface ReadCopyRequest {
  readonly type: "ReadCopy";
  readonly requestId: RequestId;
  readonly offset: number;
}

export interface CopyReply {
  readonly type: "CopyReply";
  readonly requestId: RequestId;
  /** Null while the copy is being written. */
  readonly sizeBytes: number | null;
  /** Bytes processed for the copy so far, which show that the node makes progress. */
  readonly workedBytes: number;
  /** Empty at the end of the file, and while it is being written. */
  readonly data: Uint8Array;
}

export const readCopyRequest: RequestDefinition<ReadCopyRequest, CopyReply, "anyNode"> = {
  answeredBy: "anyNode",
  permission: "root",
  effect: "read",
  capability: RECOVERY_CAPABILITY,
  request: plainCodec("ReadCopy", 0xa1, { requestId: asInteger, offset: asInteger }),
  replies: {
    CopyReply: plainCodec("CopyReply", 0xa9, {
      requestId: asInteger,
      sizeBytes: asIntegerOrNull,
      workedBytes: asInteger,
      data: asBytes,
    }),
  },
};
