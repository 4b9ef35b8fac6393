import { asInteger, asMeasure, orNull } from "../../codec/checks.ts";
import { plainCodec } from "../../codec/plain-codec.ts";
import { LAB_CAPABILITY } from "../../hello.ts";
import type { RequestId } from "../../ids.ts";
import type { RequestDefinition } from "../definition.ts";

/** Asks the node to measure its event loop delay and disk latency for a while. */
export interface MeasureRequest {
  readonly type: "Measure";
  readonly requestId: RequestId;
  /** At most 10,000. With 0, the node reports only its clock. */
  readonly durationMs: number;
}

/** All values are in ms. Null means that there was no sample. */
export interface Measurement {
  /** The node's wall clock at the end, since 1970. */
  readonly wallMs: number;
  /** The longest delay of a timer. */
  readonly loopDelayMaxMs: number | null;
  /** Time until a log write was durable. */
  readonly syncP50Ms: number | null;
  readonly syncMaxMs: number | null;
}

export interface MeasureReply extends Measurement {
  readonly type: "MeasureReply";
  readonly requestId: RequestId;
}

export const measureRequest: RequestDefinition<MeasureRequest, MeasureReply, "anyNode"> = {
  answeredBy: "anyNode",
  permission: "monitor",
  effect: "read",
  capability: LAB_CAPABILITY,
  request: plainCodec("Measure", 0x5d, { requestId: asInteger, durationMs: asMeasure }),
  replies: {
    MeasureReply: plainCodec("MeasureReply", 0x6d, {
      requestId: asInteger,
      wallMs: asMeasure,
      loopDelayMaxMs: orNull(asMeasure),
      syncP50Ms: orNull(asMeasure),
      syncMaxMs: orNull(asMeasure),
    }),
  },
};
