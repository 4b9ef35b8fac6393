/*
 * The format of a log segment in a backup archive (since 0.3). Integers are big-endian.
 *
 * - Preamble: "QrteSegm" | u32 format version | u32 length of the header.
 * - Header: a SegmentHeader, as JSON in UTF-8.
 * - Entries: consecutive log entries, encoded as in the peer protocol.
 * - Trailer: the SHA-256 of all bytes before it.
 *
 * The `head` object, which records the archiver's progress, has the same format but no entries.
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
 * The header of a segment or of the archive's `head` object. The head records how far archiving has
 * got. Its `index` is the last archived entry, and its `timeMs` is the last time at which the
 * cluster was known to have no later change.
 */
export interface SegmentHeader extends t.Of<typeof HEADER_SCHEMA> {}
const HEADER_SCHEMA = t.map("segment header", {
  clusterId: t.identifier,
  /**
   * The name of the archive folder for this history of the cluster. Each init, restore or recovery
   * begins a new history.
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
   * The last log index that was archived before this object, or 0. It distinguishes entries that
   * were never archived from segments that were lost.
   */
  previousIndex: t.integer,
  // `groupStamps` and `isLeaderTime` are absent if the archiver or the nodes ran version 0.3.0.
  /**
   * Only in a segment. Consecutive segments are stored together in a folder, called a group. This
   * is the range of the command timestamps from the group's first entry up to `index`.
   */
  groupStamps: t.optional<StampRange>(STAMP_RANGE),
  /** In a head: `timeMs` is from the leader's clock. */
  isLeaderTime: t.optional(t.boolean),
  /**
   * Only in a segment: the cluster's epoch when the archiver read the last entry. An epoch is one
   * leader's period in office, identified by a number and a random id.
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

/** Without `entries`, the result is a head. */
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
 * Verifies a segment or a head. The entries' data are views of `data`.
 *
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
  if (entries.every(({ index }, at) => index === firstIndex + at)) return { header, entries };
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
