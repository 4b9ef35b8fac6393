import type { Principal } from "../../access.ts";
import { ACCESS_CAPABILITY } from "../../access.ts";
import { asPrincipal, principalFields } from "../../codec/access.ts";
import { asAddress, asInteger, orNull } from "../../codec/checks.ts";
import type { Codec } from "../../codec/codec.ts";
import type { RequestId } from "../../ids.ts";
import { type AuthenticateReply, authenticateReplyCodec } from "./authenticate.ts";
import type { RequestDefinition } from "../definition.ts";

/** A member that forwards names the caller of the connection's later requests. */
export interface ActAsRequest {
  readonly type: "ActAs";
  readonly requestId: RequestId;
  /** Null for an anonymous caller. */
  readonly principal: Principal | null;
  /** The `host:port` of the caller's connection, for audit events. */
  readonly address: string;
  /** When the caller's certificate was issued, if only a restore's period makes it valid. */
  readonly issuedAtMs?: number | undefined;
}

/** Fields: requestId, principal|nil (codec/access.ts), address, and issuedAtMs if there is one. */
const actAsCodec: Codec<ActAsRequest> = {
  code: 0x73,
  toFields: ({ requestId, principal, address, issuedAtMs }, code) => [
    code,
    requestId,
    principal === null ? null : principalFields(principal),
    address,
    ...(issuedAtMs === undefined ? [] : [issuedAtMs]),
  ],
  fromFields: (fields) => ({
    type: "ActAs",
    requestId: asInteger(fields[1], "ActAs.requestId"),
    principal: orNull(asPrincipal)(fields[2], "ActAs.principal"),
    address: asAddress(fields[3], "ActAs.address"),
    ...((fields[4] ?? null) === null
      ? {}
      : { issuedAtMs: asInteger(fields[4], "ActAs.issuedAtMs") }),
  }),
};

export const actAsRequest: RequestDefinition<ActAsRequest, AuthenticateReply, "session"> = {
  answeredBy: "session",
  permission: "member",
  effect: "read",
  capability: ACCESS_CAPABILITY,
  request: actAsCodec,
  replies: { AuthenticateReply: authenticateReplyCodec },
};
