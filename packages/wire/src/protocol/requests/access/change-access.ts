import type { AccessChange } from "../../access.ts";
import { ACCESS_CAPABILITY } from "../../access.ts";
import { asChange, changeFields } from "../../codec/access.ts";
import { asArray, asInteger } from "../../codec/checks.ts";
import type { Codec } from "../../codec/codec.ts";
import { plainCodec } from "../../codec/plain-codec.ts";
import type { RequestId } from "../../ids.ts";
import type { RequestDefinition } from "../definition.ts";

/** Changes users, roles or security settings: all of `changes` in order, or none. */
export interface ChangeAccessRequest {
  readonly type: "ChangeAccess";
  readonly requestId: RequestId;
  readonly changes: readonly AccessChange[];
}

export interface ChangeAccessReply {
  readonly type: "ChangeAccessReply";
  readonly requestId: RequestId;
  readonly accessRevision: number;
}

/** Fields: requestId, changes (codec/access.ts). */
const changeAccessCodec: Codec<ChangeAccessRequest> = {
  code: 0x70,
  toFields: (m, code) => [code, m.requestId, m.changes.map(changeFields)],
  fromFields: (fields) => ({
    type: "ChangeAccess",
    requestId: asInteger(fields[1], "ChangeAccess.requestId"),
    changes: asArray(fields[2], "ChangeAccess.changes", asChange),
  }),
};

export const changeAccessRequest: RequestDefinition<
  ChangeAccessRequest,
  ChangeAccessReply,
  "leader"
> = {
  answeredBy: "leader",
  permission: "root",
  effect: "write",
  capability: ACCESS_CAPABILITY,
  request: changeAccessCodec,
  replies: {
    ChangeAccessReply: plainCodec("ChangeAccessReply", 0x78, {
      requestId: asInteger,
      accessRevision: asInteger,
    }),
  },
};
