import type { RequestId } from "@quorate/wire";
import { CONNECTION_REQUEST_ID, DecodeError, FrameError } from "@quorate/wire";
import type { ConnectionError } from "@quorate/wire/net";
import type { Refusal } from "../../service/refusal.ts";

/** Builds the refusal for a protocol violation, and identifies the request that caused it. */
export function malformedRefusal(error: ConnectionError): {
  readonly requestId: RequestId;
  readonly refusal: Refusal;
} {
  const { cause } = error;
  const isCodecError = cause instanceof DecodeError || cause instanceof FrameError;
  const reason = isCodecError ? cause.message : error.message.slice(`${error.address}: `.length);
  const isTooLarge =
    isCodecError && (cause.code === "bodyTooLarge" || cause.code === "tooManyValues");
  return {
    requestId: (cause instanceof DecodeError ? cause.requestId : null) ?? CONNECTION_REQUEST_ID,
    refusal: { code: isTooLarge ? "tooLarge" : "invalid", message: `malformed request: ${reason}` },
  };
}
