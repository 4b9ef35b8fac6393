import type { AccessInfo } from "../../access.ts";
import { ACCESS_CAPABILITY } from "../../access.ts";
import { asRole, asUser, roleFields, userFields } from "../../codec/access.ts";
import { asArray, asBoolean, asInteger } from "../../codec/checks.ts";
import type { Codec } from "../../codec/codec.ts";
import { plainCodec } from "../../codec/plain-codec.ts";
import type { RequestId } from "../../ids.ts";
import type { RequestDefinition } from "../definition.ts";

/** A linearizable read of users and roles. Root sees all, and any other user itself and its roles. */
export interface ReadAccessRequest {
  readonly type: "ReadAccess";
  readonly requestId: RequestId;
}

export interface AccessReply extends AccessInfo {
  readonly type: "AccessReply";
  readonly requestId: RequestId;
}

/** Fields: requestId, accessRevision, isTlsRequired, isAuthEnabled, users, roles (codec/access.ts). */
const accessReplyCodec: Codec<AccessReply> = {
  code: 0x79,
  toFields: (m, code) => [
    code,
    m.requestId,
    m.accessRevision,
    m.isTlsRequired,
    m.isAuthEnabled,
    m.users.map(userFields),
    m.roles.map(roleFields),
  ],
  fromFields: (fields) => ({
    type: "AccessReply",
    requestId: asInteger(fields[1], "AccessReply.requestId"),
    accessRevision: asInteger(fields[2], "AccessReply.accessRevision"),
    isTlsRequired: asBoolean(fields[3], "AccessReply.isTlsRequired"),
    isAuthEnabled: asBoolean(fields[4], "AccessReply.isAuthEnabled"),
    users: asArray(fields[5], "AccessReply.users", asUser),
    roles: asArray(fields[6], "AccessReply.roles", asRole),
  }),
};

export const readAccessRequest: RequestDefinition<ReadAccessRequest, AccessReply, "anyMember"> = {
  answeredBy: "anyMember",
  permission: "user",
  effect: "read",
  capability: ACCESS_CAPABILITY,
  request: plainCodec("ReadAccess", 0x71, { requestId: asInteger }),
  replies: { AccessReply: accessReplyCodec },
};
