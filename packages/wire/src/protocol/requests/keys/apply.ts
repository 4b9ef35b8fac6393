import { asBytes, asInteger } from "../../codec/checks.ts";
import { plainCodec } from "../../codec/plain-codec.ts";
import { STORE_CAPABILITY } from "../../hello.ts";
import type { LogIndex, RequestId, Term } from "../../ids.ts";
import type { RequestDefinition } from "../definition.ts";

/** A command for the application that the members run alongside the store. */
export interface ApplyRequest {
  readonly type: "Apply";
  readonly requestId: RequestId;
  readonly command: Uint8Array;
}

export interface ApplyReply {
  readonly type: "ApplyReply";
  readonly requestId: RequestId;
  readonly index: LogIndex;
  readonly term: Term;
  readonly answer: Uint8Array;
}

export const applyRequest: RequestDefinition<ApplyRequest, ApplyReply, "leader"> = {
  answeredBy: "leader",
  permission: "application",
  effect: "write",
  capability: STORE_CAPABILITY,
  request: plainCodec("Apply", 0x59, { requestId: asInteger, command: asBytes }),
  replies: {
    ApplyReply: plainCodec("ApplyReply", 0x69, {
      requestId: asInteger,
      index: asInteger,
      term: asInteger,
      answer: asBytes,
    }),
  },
};
