/*
 * The archiver continuously copies the Raft log to a backup archive. The archive stores the log in
 * files called segments, in the format below (since version 0.3). Integers are big-endian.
 *
 * - Preamble: "QrteSegm" | u32 format version | u32 length of the header.
 * - Header: a SegmentHeader, as JSON in UTF-8.
 * - Entries: consecutive log entries, encoded as in the peer protocol.
 * - Trailer: the SHA-256 of all bytes before it.
 *
 * A file named `head` records the archiver's progress. That file has the same format, but no
 * entries.
 */
import { createHash } from "node:crypto";
import { decodeEntries, encodeEntries } from "../protocol/codec/entries.ts";
import * as t from "../protocol/codec/schema.ts";
import { type LogEntry, STAMP_RANGE, type StampRange } from "../protocol/log-entry.ts";
import { BackupError } from "./backup-error.ts";
import { PREAMBLE_BYTES } from "./backup-format.ts";

const MAGIC = Buffer.from("QrteSegm", "latin1");
const VERSION = 1;
const HASH_BYTES = 32;

/**
 * The header of a segment or of the `head` file. In the `head` file, `index` is the last archived
 * entry, and `timeMs` is the latest time at which the archive was known to be up to date.
 */
export interface SegmentHeader extends t.Of<typeof HEADER_SCHEMA> {}
const HEADER_SCHEMA = t.map("segment header", {
  clusterId: t.identifier,
  /**
   * A history is one unbroken Raft log: each bootstrap, restore or recovery of the cluster begins a
   * new history. This field names the archive folder of the history to which this file belongs.
   */
  history: t.identifier,
  /** The ids of the earlier histories that this one replaced through restores, newest first. */
  replaces: t.list(t.identifier),
  index: t.integer,
  /** The term of the entry at `index`. */
  term: t.integer,
  revision: t.integer,
  timeMs: t.integer,
  /**
   * The last log index that was archived before this file, or 0. If the archive has a gap, this
   * index shows whether the missing entries were never archived or their segment was lost.
   */
  previousIndex: t.integer,
  // `groupStamps` and `isLeaderTime` are absent if the archiver or the nodes ran version 0.3.0.
  /**
   * Consecutive segments are grouped into folders. This field holds the earliest and latest
   * timestamps of the commands in this segment's folder, up to `index`. Absent in the `head` file.
   */
  groupStamps: t.optional<StampRange>(STAMP_RANGE),
  /**
   * True if `timeMs` is from the leader's clock instead of the archiver's. Set only in the `head`
   * file.
   */
  isLeaderTime: t.optional(t.boolean),
  /**
   * An epoch is one leader's period in office, identified by a number and a random id. These two
   * fields hold the epoch that was current when the archiver read the segment's last entry. Absent
   * in the `head` file.
   */
  seenEpochNumber: t.optional(t.integer),
  seenEpochId: t.optional(t.integer),
});

export interface Segment {
  readonly header: SegmentHeader;
  /** Consecutive log entries of all kinds, ending at `header.index`. */
  readonly entries: readonly LogEntry[];
}

/** The widest timestamp range, used for commands whose timestamps are missing or unknown. */
export const ANY_STAMPS: StampRange = { earliestMs: 0, latestMs: Number.MAX_SAFE_INTEGER };

/** The smallest timestamp range that covers both. Null is the empty range. */
export function joinStamps(left: StampRange | null, right: StampRange | null): StampRange | null {
  if (left === null || right === null) return left ?? right;
  return {
    earliestMs: Math.min(left.earliestMs, right.earliestMs),
    latestMs: Math.max(left.latestMs, right.latestMs),
  };
}

/** Encodes a segment or, if there are no `entries`, the `head` file. */
export function encodeSegment(header: SegmentHeader, entries: readonly LogEntry[] = []): Buffer {
  const json = Buffer.from(JSON.stringify(HEADER_SCHEMA.decode(header, "header")));
  const preamble = Buffer.alloc(PREAMBLE_BYTES);
  preamble.set(MAGIC);
  preamble.writeUInt32BE(VERSION, 8);
  preamble.writeUInt32BE(json.length, 12);
  const encodedEntries = encodeEntries(entries);
  const hash = createHash("sha256").update(preamble).update(json).update(encodedEntries).digest();
  return Buffer.concat([preamble, json, encodedEntries, hash]);
}

/**
 * Decodes and verifies a segment or the `head` file. The returned entries share memory with `data`.
 * @throws {BackupError}
 */
export function decodeSegment(data: Uint8Array): Segment {
  const bytes = Buffer.from(data.buffer, data.byteOffset, data.length);
  if (bytes.length < PREAMBLE_BYTES + HASH_BYTES) {
    throw new BackupError("incomplete", "it was cut short");
  }
  if (!bytes.subarray(0, MAGIC.length).equals(MAGIC)) {
    throw new BackupError("foreign", "it is not a segment of an archive");
  }
  const body = bytes.subarray(0, -HASH_BYTES);
  if (!createHash("sha256").update(body).digest().equals(bytes.subarray(-HASH_BYTES))) {
    throw new BackupError("damaged", "its checksum does not match, so it is damaged or cut short");
  }
  if (bytes.readUInt32BE(8) !== VERSION) {
    throw new BackupError("unsupportedVersion", "a newer version of Quorate wrote it");
  }
  const { header, entries } = parseHeaderAndEntries(body);
  const firstIndex = header.index - entries.length + 1;
  if (entries.every(({ index }, offset) => index === firstIndex + offset)) {
    return { header, entries };
  }
  throw new BackupError("damaged", `its entries do not lead up to index ${header.index}`);
}

function parseHeaderAndEntries(body: Buffer): Segment {
  const entriesOffset = PREAMBLE_BYTES + body.readUInt32BE(12);
  try {
    const json: unknown = JSON.parse(body.toString("utf8", PREAMBLE_BYTES, entriesOffset));
    const encodedEntries = new Uint8Array(body.buffer, body.byteOffset, body.length).subarray(
      entriesOffset,
    );
    return { header: HEADER_SCHEMA.decode(json, "header"), entries: decodeEntries(encodedEntries) };
  } catch (cause) {
    throw new BackupError("damaged", `it is malformed: ${(cause as Error).message}`, { cause });
  }
}
