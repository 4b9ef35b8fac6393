import { asInteger } from "../codec/checks.ts";
import { plainCodec } from "../codec/plain-codec.ts";
import type { RequestId } from "../ids.ts";
import type { RequestDefinition } from "./definition.ts";

/** Ends the stream `requestId`. It has no reply. */
export interface CancelRequest {
  readonly type: "Cancel";
  readonly requestId: RequestId;
}

export const cancelRequest: RequestDefinition<CancelRequest, never, "session"> = {
  answeredBy: "session",
  permission: "open",
  effect: "read",
  request: plainCodec("Cancel", 0x26, { requestId: asInteger }),
  replies: {},
};
