import { asBoolean, asBytes, asInteger } from "../../codec/checks.ts";
import { fieldOr } from "../../codec/codec.ts";
import { plainCodec } from "../../codec/plain-codec.ts";
import type { RequestId } from "../../ids.ts";
import type { RequestDefinition } from "../definition.ts";

/** Capability of a node that supports OpenBackup, ReadBackup and CloseBackup. */
export const BACKUP_CAPABILITY = "backup";

/** Captures the node's state as a backup, which only this connection can read. */
export interface OpenBackupRequest {
  readonly type: "OpenBackup";
  readonly requestId: RequestId;
  /** Skips the read barrier, and so needs no quorum. */
  readonly isStale: boolean;
  /** Leaves out the old values of keys, which only the replay of later log entries needs. */
  readonly omitsHistory?: true;
}

export interface OpenBackupReply {
  readonly type: "OpenBackupReply";
  readonly requestId: RequestId;
  readonly handle: number;
  /** For showing progress. The real size is known only at the end. */
  readonly estimatedBytes: number;
}

/** Requests the next chunk of the backup file. Several may be in flight. */
export interface ReadBackupRequest {
  readonly type: "ReadBackup";
  readonly requestId: RequestId;
  readonly handle: number;
}

export interface ReadBackupReply {
  readonly type: "ReadBackupReply";
  readonly requestId: RequestId;
  readonly data: Uint8Array;
  /** Any later chunk is empty. */
  readonly isLast: boolean;
}

/** Releases the backup, whether or not it was read completely. */
export interface CloseBackupRequest {
  readonly type: "CloseBackup";
  readonly requestId: RequestId;
  readonly handle: number;
  /** The client has verified and stored it, so the node reports it as its last backup. */
  readonly isSaved: boolean;
}

export interface CloseBackupReply {
  readonly type: "CloseBackupReply";
  readonly requestId: RequestId;
}

type Definition<Request, Reply extends { readonly type: string }> = RequestDefinition<
  Request,
  Reply,
  "anyMember"
>;

const COMMON = {
  answeredBy: "anyMember",
  permission: "backup",
  capability: BACKUP_CAPABILITY,
} as const;

export const openBackupRequest: Definition<OpenBackupRequest, OpenBackupReply> = {
  ...COMMON,
  effect: "read",
  request: {
    code: 0x90,
    toFields: (m) => [0x90, m.requestId, m.isStale, ...(m.omitsHistory === true ? [true] : [])],
    fromFields: (fields) => ({
      type: "OpenBackup",
      requestId: asInteger(fields[1], "OpenBackup.requestId"),
      isStale: asBoolean(fields[2], "OpenBackup.isStale"),
      ...(asBoolean(fieldOr(fields, 3, false), "OpenBackup.omitsHistory")
        ? { omitsHistory: true }
        : {}),
    }),
  },
  replies: {
    OpenBackupReply: plainCodec("OpenBackupReply", 0x98, {
      requestId: asInteger,
      handle: asInteger,
      estimatedBytes: asInteger,
    }),
  },
};

export const readBackupRequest: Definition<ReadBackupRequest, ReadBackupReply> = {
  ...COMMON,
  // A repeat arrives on a new connection, where the handle is refused.
  effect: "read",
  request: plainCodec("ReadBackup", 0x91, { requestId: asInteger, handle: asInteger }),
  replies: {
    ReadBackupReply: plainCodec("ReadBackupReply", 0x99, {
      requestId: asInteger,
      data: asBytes,
      isLast: asBoolean,
    }),
  },
};

export const closeBackupRequest: Definition<CloseBackupRequest, CloseBackupReply> = {
  ...COMMON,
  effect: "read",
  request: plainCodec("CloseBackup", 0x92, {
    requestId: asInteger,
    handle: asInteger,
    isSaved: asBoolean,
  }),
  replies: { CloseBackupReply: plainCodec("CloseBackupReply", 0x9a, { requestId: asInteger }) },
};
