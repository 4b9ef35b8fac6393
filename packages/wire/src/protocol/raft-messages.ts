import {
  asBoolean,
  asBytes,
  asIdentifier,
  asInteger,
  asIntegerOrNull,
  badField,
} from "./codec/checks.ts";
import { encodeEntriesCached } from "./codec/entries-memo.ts";
import { decodeKeptEntries, encodeEntriesWithoutCopy } from "./codec/entries.ts";
import * as t from "./codec/schema.ts";
import { CONFIGURATION, type LogEntry } from "./log-entry.ts";

/**
 * The codec for log entries, which are sent as one binary field. Decoding copies the entries out of
 * the network buffer, because the log keeps them in memory. Encoding first tries
 * `encodeEntriesWithoutCopy`, which returns null unless the entries are large.
 */
const ENTRIES_CODEC = t.custom<readonly LogEntry[]>(
  "bytes",
  (value, name) => {
    const records = asBytes(value, name);
    return records.byteLength === 0 ? [] : decodeKeptEntries(records);
  },
  (entries) => encodeEntriesWithoutCopy(entries) ?? encodeEntriesCached(entries),
);

/**
 * The codecs of the Raft messages. "Raft" cites the Raft paper, and "Diss." cites Ongaro's
 * dissertation. For speed, `t.handWritten` gives the most frequent messages hand-written encoders
 * and decoders.
 */
export const RAFT_CODECS = t.byType(
  /** Raft Figure 2, RequestVote RPC. */
  t.message("RequestVote", 0x10, {
    term: t.integer,
    candidateId: t.identifier,
    lastLogIndex: t.integer,
    lastLogTerm: t.integer,
    /**
     * The leader requested this election, so voters grant it even if they just heard from the leader
     * (Diss. §4.2.3).
     */
    leadershipTransfer: t.boolean,
  }),
  t.message("RequestVoteReply", 0x11, {
    /** The voter's `currentTerm`. */
    term: t.integer,
    voteGranted: t.boolean,
  }),

  /** Asks whether a vote would be granted; changes no state on either side (Diss. §9.6). */
  t.message("PreVote", 0x12, {
    /** The term that the sender would campaign in: its `currentTerm` + 1. */
    term: t.integer,
    candidateId: t.identifier,
    lastLogIndex: t.integer,
    lastLogTerm: t.integer,
  }),
  t.message("PreVoteReply", 0x13, {
    /** The voter's `currentTerm`. */
    term: t.integer,
    /** The `term` of the {@link PreVote} that this replies to. */
    preVoteTerm: t.integer,
    voteGranted: t.boolean,
  }),

  /** Raft Figure 2, AppendEntries RPC; without entries it is the heartbeat. */
  t.handWritten(
    t.message("AppendEntries", 0x14, {
      term: t.integer,
      leaderId: t.identifier,
      prevLogIndex: t.integer,
      prevLogTerm: t.integer,
      leaderCommit: t.integer,
      /**
       * The number of the leader's latest round of heartbeats. Followers copy it into their replies
       * at once. When a majority has done so, the leader knows that it still led after the round
       * began, as a linearizable read requires (Diss. §6.4).
       */
      round: t.integer,
      entries: ENTRIES_CODEC,
      /** In a heartbeat: the leader's own log is durable up to here. Raft's rules do not use it. */
      durableIndex: t.optional(t.integer, null),
    }),
    {
      toFields: (m, code) => {
        const { term, leaderId, prevLogIndex, prevLogTerm, leaderCommit, round } = m;
        const records = ENTRIES_CODEC.encode(m.entries);
        const fields = [
          code,
          term,
          leaderId,
          prevLogIndex,
          prevLogTerm,
          leaderCommit,
          round,
          records,
        ];
        if (m.durableIndex !== undefined) fields.push(m.durableIndex);
        return fields;
      },
      fromFields: (fields) => {
        const request = {
          type: "AppendEntries",
          term: asInteger(fields[1], "AppendEntries.term"),
          leaderId: asIdentifier(fields[2], "AppendEntries.leaderId"),
          prevLogIndex: asInteger(fields[3], "AppendEntries.prevLogIndex"),
          prevLogTerm: asInteger(fields[4], "AppendEntries.prevLogTerm"),
          leaderCommit: asInteger(fields[5], "AppendEntries.leaderCommit"),
          round: asInteger(fields[6], "AppendEntries.round"),
          entries: ENTRIES_CODEC.decode(fields[7], "AppendEntries.entries"),
        } as const;
        checkContiguous(request.entries, request.prevLogIndex, request.prevLogTerm, request.term);
        if (t.fieldOr(fields, 8, null) === null) return request;
        return { ...request, durableIndex: asInteger(fields[8], "AppendEntries.durableIndex") };
      },
    },
  ),
  t.handWritten(
    t.message("AppendEntriesReply", 0x15, {
      term: t.integer,
      /** Whether the log has an entry with term `prevLogTerm` at `prevLogIndex` (Raft §5.3). */
      success: t.boolean,
      /** The `prevLogIndex` of the request that this replies to. */
      prevLogIndex: t.integer,
      /** On success, the log matches the leader's and is durable up to this index. 0 on failure. */
      matchIndex: t.integer,
      /** On failure, the term of the conflicting entry, or null if the log is too short. */
      conflictTerm: t.nullable(t.integer),
      /**
       * On failure, the follower's first index with `conflictTerm`, or its last index + 1 if its
       * log is too short. 0 if the request had a stale term: the reply then carries no information
       * about the log.
       */
      conflictIndex: t.integer,
      round: t.integer,
      /**
       * The sender's free disk space, present only if it is too little for the next snapshot. The
       * Raft algorithm does not use this field.
       */
      freeBytes: t.optional(t.integer),
      /** Sent with `freeBytes`: how many more bytes of entries the follower will accept. */
      windowBytes: t.optional(t.integer),
    }),
    {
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
        if (m.windowBytes !== undefined) fields.push(m.windowBytes);
        return fields;
      },
      fromFields: (fields) => {
        const reply = {
          type: "AppendEntriesReply",
          term: asInteger(fields[1], "AppendEntriesReply.term"),
          success: asBoolean(fields[2], "AppendEntriesReply.success"),
          prevLogIndex: asInteger(fields[3], "AppendEntriesReply.prevLogIndex"),
          matchIndex: asInteger(fields[4], "AppendEntriesReply.matchIndex"),
          conflictTerm: asIntegerOrNull(fields[5], "AppendEntriesReply.conflictTerm"),
          conflictIndex: asInteger(fields[6], "AppendEntriesReply.conflictIndex"),
          round: asInteger(fields[7], "AppendEntriesReply.round"),
        } as const;
        if (fields.length <= 8) return reply;
        const freeBytes = asInteger(fields[8], "AppendEntriesReply.freeBytes");
        if (fields.length === 9) return { ...reply, freeBytes };
        const windowBytes = asInteger(fields[9], "AppendEntriesReply.windowBytes");
        return { ...reply, freeBytes, windowBytes };
      },
    },
  ),

  /** The leader asks a caught-up follower to campaign at once (Diss. §3.10). */
  t.message("TimeoutNow", 0x16, { term: t.integer, leaderId: t.identifier }),

  /** A follower asks the leader for a read index (Diss. §6.4). */
  t.message("ReadIndex", 0x17, {
    term: t.integer,
    /** Unique for each attempt, also across restarts of the sender. */
    requestId: t.integer,
  }),
  t.message("ReadIndexReply", 0x18, {
    term: t.integer,
    requestId: t.integer,
    /**
     * The index that the follower must apply before serving the read. Null if the sender is not the
     * leader: retry.
     */
    readIndex: t.nullable(t.integer),
  }),

  /**
   * Raft Figure 13, InstallSnapshot RPC: one chunk of a snapshot. The first chunk has offset 0.
   * Each chunk also serves as a heartbeat.
   */
  t.message("InstallSnapshot", 0x19, {
    term: t.integer,
    leaderId: t.identifier,
    lastIncludedIndex: t.integer,
    lastIncludedTerm: t.integer,
    /** The members at `lastIncludedIndex`. */
    configuration: CONFIGURATION,
    /** Log index of `configuration`, or 0 for the bootstrap configuration. */
    configurationIndex: t.integer,
    /**
     * Identifies the sender's snapshot file. Two snapshots of the same index may differ in their
     * bytes, so an interrupted transfer can resume only with the same file.
     */
    snapshotId: t.identifier,
    totalBytes: t.integer,
    offset: t.integer,
    data: t.bytes,
    /** True for the last chunk. */
    done: t.boolean,
  }),
  t.message("InstallSnapshotReply", 0x1a, {
    term: t.integer,
    /**
     * Copied from the InstallSnapshot request. It is 0 if that request had a stale term; only
     * `term` is then meaningful.
     */
    lastIncludedIndex: t.integer,
    snapshotId: t.identifier,
    /** Offset of the next chunk. All earlier bytes are stored. */
    nextOffset: t.integer,
    /**
     * The follower durably has everything up to `lastIncludedIndex`, from this snapshot or from its
     * log.
     */
    installed: t.boolean,
    /**
     * How many bytes after `nextOffset` the follower can queue for its disk. The Raft algorithm
     * does not use this field.
     */
    windowBytes: t.optional(t.integer),
  }),
);

/** The messages between servers. */
export type RaftMessage = t.Of<(typeof RAFT_CODECS)[keyof typeof RAFT_CODECS]>;
export type RequestVote = t.Of<typeof RAFT_CODECS.RequestVote>;
export type RequestVoteReply = t.Of<typeof RAFT_CODECS.RequestVoteReply>;
export type PreVote = t.Of<typeof RAFT_CODECS.PreVote>;
export type PreVoteReply = t.Of<typeof RAFT_CODECS.PreVoteReply>;
export type AppendEntries = t.Of<typeof RAFT_CODECS.AppendEntries>;
export type AppendEntriesReply = t.Of<typeof RAFT_CODECS.AppendEntriesReply>;
export type TimeoutNow = t.Of<typeof RAFT_CODECS.TimeoutNow>;
export type ReadIndex = t.Of<typeof RAFT_CODECS.ReadIndex>;
export type ReadIndexReply = t.Of<typeof RAFT_CODECS.ReadIndexReply>;
export type InstallSnapshot = t.Of<typeof RAFT_CODECS.InstallSnapshot>;
export type InstallSnapshotReply = t.Of<typeof RAFT_CODECS.InstallSnapshotReply>;

/** A log has no gaps and its terms never decrease (Raft §5.3). The same holds for any slice of it. */
function checkContiguous(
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
