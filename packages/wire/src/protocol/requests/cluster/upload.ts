import { asBytes, asIdentifierOrNull, asInteger } from "../../codec/checks.ts";
import { plainCodec } from "../../codec/plain-codec.ts";
import { RESTORE_CAPABILITY } from "../../founding.ts";
import type { RequestId } from "../../ids.ts";
import type { RequestDefinition } from "../definition.ts";

/** A chunk of the backup that a blank node is reserved for. Without bytes it asks for the progress. */
export interface UploadRequest {
  readonly type: "Upload";
  readonly requestId: RequestId;
  /** Of the reservation. Send this request only once every founder has accepted it. */
  readonly ballot: number;
  /** Position in the backup file. The node ignores a chunk that is not the next one. */
  readonly offset: number;
  readonly bytes: Uint8Array;
}

export interface UploadReply {
  readonly type: "UploadReply";
  readonly requestId: RequestId;
  /** The offset that the node expects next. A restart sets it back to 0, until the state is durable. */
  readonly receivedBytes: number;
  /** How much of its first state the node has written. */
  readonly writtenBytes: number;
  /** The hash of its first state. Null until that is durable. */
  readonly stateHash: string | null;
}

export const uploadRequest: RequestDefinition<UploadRequest, UploadReply, "anyNode"> = {
  answeredBy: "anyNode",
  permission: "root",
  effect: "write",
  capability: RESTORE_CAPABILITY,
  request: plainCodec("Upload", 0x82, {
    requestId: asInteger,
    ballot: asInteger,
    offset: asInteger,
    bytes: asBytes,
  }),
  replies: {
    UploadReply: plainCodec("UploadReply", 0x8a, {
      requestId: asInteger,
      receivedBytes: asInteger,
      writtenBytes: asInteger,
      stateHash: asIdentifierOrNull,
    }),
  },
};
