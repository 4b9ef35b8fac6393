import * as fc from "fast-check";
import type { MessageOf, MessageType } from "../../src/index.ts";
import { bytes, integer, message } from "../arbitrary-values.ts";

type BackupType = Extract<
  MessageType,
  `${`${"Open" | "Read" | "Close"}Backup` | "ReadEntries"}${"" | "Reply"}`
>;

const ofHandle = { requestId: integer, handle: integer };
const position = fc.record(
  { index: integer, term: integer, revision: integer, epochNumber: integer, epochId: integer },
  { noNullPrototype: true },
);

export const backupMessages: { readonly [T in BackupType]: fc.Arbitrary<MessageOf<T>> } = {
  OpenBackup: message("OpenBackup", { requestId: integer, isStale: fc.boolean() }),
  OpenBackupReply: message("OpenBackupReply", { ...ofHandle, estimatedBytes: integer }),
  ReadBackup: message("ReadBackup", ofHandle),
  ReadBackupReply: message("ReadBackupReply", {
    requestId: integer,
    data: bytes(),
    isLast: fc.boolean(),
  }),
  ReadEntries: message("ReadEntries", { requestId: integer, after: fc.option(position) }),
  ReadEntriesReply: message("ReadEntriesReply", {
    requestId: integer,
    clusterId: fc.constant("prod"),
    origin: fc.option(fc.constant("4f2a")),
    replaces: fc.subarray(["9c1e", "07bd"]),
    hasApplication: fc.boolean(),
    timeMs: integer,
    applied: position,
    isCompacted: fc.boolean(),
    isForked: fc.boolean(),
    records: bytes(),
    summary: fc.record(
      {
        isLeader: fc.boolean(),
        isRoutine: fc.boolean(),
        effects: fc.constantFrom("pending", "logged"),
        stamps: fc.option(
          fc.record({ earliestMs: integer, latestMs: integer }, { noNullPrototype: true }),
        ),
      },
      { noNullPrototype: true },
    ),
  }),
  CloseBackup: message("CloseBackup", { ...ofHandle, isSaved: fc.boolean() }),
  CloseBackupReply: message("CloseBackupReply", { requestId: integer }),
};
