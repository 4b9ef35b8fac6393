import fc from "fast-check";
import type { MessageOf, MessageType } from "../../src/index.ts";
import { bytes, integer, message } from "../arbitrary-values.ts";

type BackupType = Extract<MessageType, `${"Open" | "Read" | "Close"}Backup${"" | "Reply"}`>;

const ofHandle = { requestId: integer, handle: integer };

export const backupMessages: { readonly [T in BackupType]: fc.Arbitrary<MessageOf<T>> } = {
  OpenBackup: message("OpenBackup", { requestId: integer, isStale: fc.boolean() }),
  OpenBackupReply: message("OpenBackupReply", { ...ofHandle, estimatedBytes: integer }),
  ReadBackup: message("ReadBackup", ofHandle),
  ReadBackupReply: message("ReadBackupReply", {
    requestId: integer,
    data: bytes(),
    isLast: fc.boolean(),
  }),
  CloseBackup: message("CloseBackup", { ...ofHandle, isSaved: fc.boolean() }),
  CloseBackupReply: message("CloseBackupReply", { requestId: integer }),
};
