import { asInteger, asMeasure } from "../codec/checks.ts";
import type { Codec } from "../codec/codec.ts";
import { plainCodec } from "../codec/plain-codec.ts";
import type { RequestId } from "../ids.ts";

/** Answers what has to do with a session. */
export interface SessionReply {
  readonly type: "SessionReply";
  readonly requestId: RequestId;
  readonly sessionId: number;
  /** It ends when nothing was heard of it for this long; 0: it is over. */
  readonly ttlMs: number;
}

export const sessionReplyCodec: Codec<SessionReply> = plainCodec("SessionReply", 0x35, {
  requestId: asInteger,
  sessionId: asInteger,
  ttlMs: asMeasure,
});
