import { ACCESS_CAPABILITY } from "../../access.ts";
import { asPassword, asShortText } from "../../codec/access.ts";
import { asInteger } from "../../codec/checks.ts";
import type { Codec } from "../../codec/codec.ts";
import { plainCodec } from "../../codec/plain-codec.ts";
import type { RequestId } from "../../ids.ts";
import type { RequestDefinition } from "../definition.ts";

/**
 * Logs the connection in as `user`, in place of any earlier login or certificate. It needs TLS. Later
 * requests wait for the result, so they may be sent at once. After a failure the connection is
 * anonymous.
 */
export interface AuthenticateRequest {
  readonly type: "Authenticate";
  readonly requestId: RequestId;
  readonly user: string;
  readonly password: string;
}

export interface AuthenticateReply {
  readonly type: "AuthenticateReply";
  readonly requestId: RequestId;
}

export const authenticateReplyCodec: Codec<AuthenticateReply> = plainCodec(
  "AuthenticateReply",
  0x7a,
  { requestId: asInteger },
);

export const authenticateRequest: RequestDefinition<
  AuthenticateRequest,
  AuthenticateReply,
  "session"
> = {
  answeredBy: "session",
  permission: "open",
  effect: "read",
  capability: ACCESS_CAPABILITY,
  request: plainCodec("Authenticate", 0x72, {
    requestId: asInteger,
    user: asShortText,
    password: asPassword,
  }),
  replies: { AuthenticateReply: authenticateReplyCodec },
};
