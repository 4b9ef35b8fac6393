/*
 * Replication and read indexes (Raft §5.3, Diss. §6.4). The fields of an AppendEntries, after the
 * type code: term, leaderId, prevLogIndex, prevLogTerm, leaderCommit, round, entries (one binary
 * field of records; see entries.ts), durableIndex (optional).
 */
import type { LogEntry } from "../log-entry.ts";
import type {
  AppendEntries,
  AppendEntriesReply,
  ReadIndex,
  ReadIndexReply,
} from "../raft-messages.ts";
import {
  asBoolean,
  asBytes,
  asIdentifier,
  asInteger,
  asIntegerOrNull,
  badField,
} from "./checks.ts";
import type { Codec, Fields } from "./codec.ts";
import { fieldOr } from "./codec.ts";
import { decodeKeptEntries, recordPartsOf } from "./entries.ts";
import { recordsOf } from "./entries-memo.ts";
import { plainCodec } from "./plain-codec.ts";

export const appendEntriesCodec: Codec<AppendEntries> = {
  code: 0x14,
  toFields: (m, code) => {
    const { term, leaderId, prevLogIndex, prevLogTerm, leaderCommit, round } = m;
    const records = recordPartsOf(m.entries) ?? recordsOf(m.entries);
    const fields = [code, term, leaderId, prevLogIndex, prevLogTerm, leaderCommit, round, records];
    if (m.durableIndex !== undefined) fields.push(m.durableIndex);
    return fields;
  },
  fromFields: decodeAppendEntries,
};

function decodeAppendEntries(fields: Fields): AppendEntries {
  const term = asInteger(fields[1], "AppendEntries.term");
  const prevLogIndex = asInteger(fields[3], "AppendEntries.prevLogIndex");
  const prevLogTerm = asInteger(fields[4], "AppendEntries.prevLogTerm");
  const records = asBytes(fields[7], "AppendEntries.entries");
  const entries = records.byteLength === 0 ? [] : decodeKeptEntries(records);
  checkRun(entries, prevLogIndex, prevLogTerm, term);
  const message: AppendEntries = {
    type: "AppendEntries",
    term,
    leaderId: asIdentifier(fields[2], "AppendEntries.leaderId"),
    prevLogIndex,
    prevLogTerm,
    leaderCommit: asInteger(fields[5], "AppendEntries.leaderCommit"),
    round: asInteger(fields[6], "AppendEntries.round"),
    entries,
  };
  if (fieldOr(fields, 8, null) === null) return message;
  return { ...message, durableIndex: asInteger(fields[8], "AppendEntries.durableIndex") };
}

/**
 * A log has no gaps and its terms never decrease (Raft §5.3). The same holds for any slice of it.
 */
function checkRun(
  entries: readonly LogEntry[],
  prevLogIndex: number,
  prevLogTerm: number,
  term: number,
): void {
  let previousIndex = prevLogIndex;
  let previousTerm = prevLogTerm;
  for (const entry of entries) {
    if (entry.index !== previousIndex + 1 || entry.term < previousTerm || entry.term > term) {
      throw badField(
        "AppendEntries.entries",
        "a contiguous part of the sender's log after prevLogIndex",
      );
    }
    previousIndex = entry.index;
    previousTerm = entry.term;
  }
}

/**
 * Avoids `plainCodec` for speed: every follower sends one for each write and each round of reads.
 */
export const appendEntriesReplyCodec: Codec<AppendEntriesReply> = {
  code: 0x15,
  toFields: (m, code) => {
    const fields = [
      code,
      m.term,
      m.success,
      m.prevLogIndex,
      m.matchIndex,
      m.conflictTerm,
      m.conflictIndex,
      m.round,
    ];
    if (m.freeBytes !== undefined) fields.push(m.freeBytes);
    return fields;
  },
  fromFields: (fields) => {
    const reply: AppendEntriesReply = {
      type: "AppendEntriesReply",
      term: asInteger(fields[1], "AppendEntriesReply.term"),
      success: asBoolean(fields[2], "AppendEntriesReply.success"),
      prevLogIndex: asInteger(fields[3], "AppendEntriesReply.prevLogIndex"),
      matchIndex: asInteger(fields[4], "AppendEntriesReply.matchIndex"),
      conflictTerm: asIntegerOrNull(fields[5], "AppendEntriesReply.conflictTerm"),
      conflictIndex: asInteger(fields[6], "AppendEntriesReply.conflictIndex"),
      round: asInteger(fields[7], "AppendEntriesReply.round"),
    };
    if (fields.length <= 8) return reply;
    return { ...reply, freeBytes: asInteger(fields[8], "AppendEntriesReply.freeBytes") };
  },
};

export const readIndexCodec: Codec<ReadIndex> = plainCodec("ReadIndex", 0x17, {
  term: asInteger,
  requestId: asInteger,
});

export const readIndexReplyCodec: Codec<ReadIndexReply> = plainCodec("ReadIndexReply", 0x18, {
  term: asInteger,
  requestId: asInteger,
  readIndex: asIntegerOrNull,
});
