/*
 * Snapshot chunks (Raft §7, Figure 13). The fields of an InstallSnapshot, after the type code:
 * term, leaderId, lastIncludedIndex, lastIncludedTerm, configuration (an array; see
 * configuration.ts), configurationIndex, snapshotId, totalBytes, offset, data, done.
 */
import type { InstallSnapshot, InstallSnapshotReply } from "../raft-messages.ts";
import { asArray, asBoolean, asBytes, asIdentifier, asInteger } from "./checks.ts";
import type { Codec } from "./codec.ts";
import { configurationFromFields, configurationToFields } from "./configuration.ts";
import { plainCodec } from "./plain-codec.ts";

export const installSnapshotCodec: Codec<InstallSnapshot> = {
  code: 0x19,
  toFields: (m, code) => [
    code,
    m.term,
    m.leaderId,
    m.lastIncludedIndex,
    m.lastIncludedTerm,
    configurationToFields(m.configuration),
    m.configurationIndex,
    m.snapshotId,
    m.totalBytes,
    m.offset,
    m.data,
    m.done,
  ],
  fromFields: (fields) => ({
    type: "InstallSnapshot",
    term: asInteger(fields[1], "InstallSnapshot.term"),
    leaderId: asIdentifier(fields[2], "InstallSnapshot.leaderId"),
    lastIncludedIndex: asInteger(fields[3], "InstallSnapshot.lastIncludedIndex"),
    lastIncludedTerm: asInteger(fields[4], "InstallSnapshot.lastIncludedTerm"),
    configuration: configurationFromFields(
      asArray(fields[5], "InstallSnapshot.configuration", (part) => part),
    ),
    configurationIndex: asInteger(fields[6], "InstallSnapshot.configurationIndex"),
    snapshotId: asIdentifier(fields[7], "InstallSnapshot.snapshotId"),
    totalBytes: asInteger(fields[8], "InstallSnapshot.totalBytes"),
    offset: asInteger(fields[9], "InstallSnapshot.offset"),
    data: asBytes(fields[10], "InstallSnapshot.data"),
    done: asBoolean(fields[11], "InstallSnapshot.done"),
  }),
};

export const installSnapshotReplyCodec: Codec<InstallSnapshotReply> = plainCodec(
  "InstallSnapshotReply",
  0x1a,
  {
    term: asInteger,
    lastIncludedIndex: asInteger,
    snapshotId: asIdentifier,
    nextOffset: asInteger,
    installed: asBoolean,
  },
);
