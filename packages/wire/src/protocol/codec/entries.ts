/*
 * The encoding of log entries, in an AppendEntries and elsewhere: consecutive records
 * without a header or padding. All integers are big-endian.
 *
 *   offset  bytes  field
 *        0      4  size      number of bytes after the checksum: 17 + the data's length
 *        4      4  checksum  CRC-32 (IEEE 802.3, as zlib's) of those bytes
 *        8      8  index     1 to 2^53 - 1
 *       16      8  term      1 to 2^53 - 1
 *       24      1  kind      0 noop, 1 command, 2 configuration
 *       25      …  data
 */
import { copyShared, unclearedBytes } from "../bytes.ts";
import { DecodeError, EncodeError } from "../errors.ts";
import { LASTING_MIN_BYTES, toRetainable } from "../lasting-memory.ts";
import { ENTRY_DATA_MAX_BYTES } from "../limits.ts";
import type { EntryKind, LogEntry } from "../log-entry.ts";
import { ByteParts } from "./byte-parts.ts";

const HEADER_BYTES = 25;
const CHECKSUM_OFFSET = 4;
const CHECKSUMMED_RANGE_START = 8;
const INDEX_OFFSET = 8;
const TERM_OFFSET = 16;
const KIND_OFFSET = 24;
const CHECKSUMMED_HEADER_BYTES = HEADER_BYTES - CHECKSUMMED_RANGE_START;

const ENTRY_KINDS_BY_CODE: readonly EntryKind[] = ["noop", "command", "configuration"];

/**
 * Loaded on first use, because loading zlib would slow down short CLI commands, and a client never
 * decodes entries.
 */
let zlib: typeof import("node:zlib") | null = null;

function checksumOf(bytes: Uint8Array, previousCrc = 0): number {
  zlib ??= process.getBuiltinModule("node:zlib");
  // Do not pass an empty array to zlib. Its data pointer may be null, and zlib then returns the
  // initial CRC instead of `previousCrc` (zlib.h).
  return bytes.length === 0 ? previousCrc : zlib.crc32(bytes, previousCrc);
}

/**
 * Cached checksums of large entries. A node encodes the same entry for its disk and for each
 * follower. Entries are immutable, so the checksum is computed only once.
 */
const checksumCache = new WeakMap<LogEntry, number>();
/** Below this size, computing a checksum is cheaper than caching it. */
const CHECKSUM_CACHE_MIN_BYTES = 4096;
/**
 * For entry data below this size, copying is cheaper than passing a separate buffer to a vectored
 * write.
 */
const ZERO_COPY_MIN_BYTES = 8192;

function cacheChecksum(entry: LogEntry, checksum: number): number {
  if (entry.data.length >= CHECKSUM_CACHE_MIN_BYTES) checksumCache.set(entry, checksum);
  return checksum;
}

/**
 * The checksum in an entry's record, which the log on disk also stores.
 * @throws EncodeError like {@link encodeEntries}.
 */
export function entryChecksum(entry: LogEntry): number {
  return recordHeader(entry).readUInt32BE(CHECKSUM_OFFSET);
}

/** Size of one entry's record, in bytes. */
function entryRecordBytes(entry: LogEntry): number {
  return HEADER_BYTES + entry.data.byteLength;
}

/**
 * Encodes `entries` into a new ArrayBuffer, which the caller owns and may transfer to another
 * thread.
 *
 * @throws EncodeError if an index or term is not an integer from 1 to 2^53 - 1, or data is larger
 *   than `ENTRY_DATA_MAX_BYTES`.
 */
export function encodeEntries(entries: readonly LogEntry[]): Uint8Array {
  let sizeBytes = 0;
  for (const entry of entries) sizeBytes += entryRecordBytes(entry);
  const bytes = unclearedBytes(sizeBytes);
  encodeEntriesInto(entries, bytes, new DataView(bytes.buffer));
  return bytes;
}

/**
 * Like {@link encodeEntries}, but writes to the start of `bytes`; `view` covers the same memory.
 * Returns the size of the records, or null if they do not fit.
 */
export function encodeEntriesInto(
  entries: readonly LogEntry[],
  bytes: Uint8Array,
  view: DataView,
): number | null {
  let sizeBytes = 0;
  for (const entry of entries) sizeBytes += entryRecordBytes(entry);
  if (sizeBytes > bytes.length) return null;
  let at = 0;
  for (const entry of entries) at = writeRecord(bytes, view, at, entry);
  return sizeBytes;
}

/**
 * Encodes like {@link encodeEntries}, but as a list of buffers that refer to the entries' data
 * instead of copying it. Returns null if the entries are too small to benefit.
 */
export function encodeEntriesWithoutCopy(entries: readonly LogEntry[]): ByteParts | null {
  let dataBytes = 0;
  for (const { data } of entries) dataBytes += data.length;
  if (dataBytes <= entries.length * ZERO_COPY_MIN_BYTES) return null;
  const parts: Uint8Array[] = [];
  for (const entry of entries) {
    parts.push(recordHeader(entry));
    if (entry.data.length > 0) parts.push(entry.data);
  }
  return new ByteParts(parts);
}

/**
 * Calls `visit` with each entry and its stored checksum. Checksums are not verified, so use this
 * only for records that this process encoded.
 */
export function visitRecords(
  bytes: Uint8Array,
  visit: (entry: LogEntry, checksum: number) => void,
): void {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  for (let at = 0; at < bytes.byteLength;) {
    const entry = readRecord(bytes, view, at, true);
    visit(entry, view.getUint32(at + CHECKSUM_OFFSET));
    at += entryRecordBytes(entry);
  }
}

/** Encodes entries one at a time. */
export class EntryWriter {
  #bytes: Uint8Array<ArrayBuffer>;
  #view: DataView;
  #end = 0;
  #lastRecordStart = 0;

  /** `sizeBytes` is the initial capacity; the buffer grows as needed. */
  constructor(sizeBytes: number) {
    this.#bytes = new Uint8Array(sizeBytes);
    this.#view = new DataView(this.#bytes.buffer);
  }

  get sizeBytes(): number {
    return this.#end;
  }

  /**
   * Adds the record of `entry`, and returns its checksum.
   *
   * @throws EncodeError as `encodeEntries` does.
   */
  add(entry: LogEntry): number {
    const end = this.#end + entryRecordBytes(entry);
    if (end > this.#bytes.length) this.#grow(Math.max(end, 2 * this.#bytes.length));
    this.#lastRecordStart = this.#end;
    this.#end = writeRecord(this.#bytes, this.#view, this.#end, entry);
    return this.#view.getUint32(this.#lastRecordStart + CHECKSUM_OFFSET);
  }

  /** Undoes the last `add`. Only one can be undone. */
  removeLast(): void {
    this.#end = this.#lastRecordStart;
  }

  /** Returns the records added since the last call, in a new ArrayBuffer that the caller owns. */
  take(): Uint8Array {
    const records = this.#bytes.slice(0, this.#end);
    this.#end = 0;
    this.#lastRecordStart = 0;
    return records;
  }

  #grow(sizeBytes: number): void {
    const bytes = new Uint8Array(sizeBytes);
    bytes.set(this.#bytes.subarray(0, this.#end));
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer);
  }
}

/**
 * Decodes records. Each entry's data is a view of `bytes`, so copy any data that must outlive
 * `bytes`. `isAlreadyVerified` skips the checksums, for records that this process has already
 * verified.
 * @throws DecodeError if a record is incomplete (`truncated`), has a field out of range
 * (`badField`), or fails its checksum (`badChecksum`).
 */
export function decodeEntries(bytes: Uint8Array, isAlreadyVerified = false): LogEntry[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const entries: LogEntry[] = [];
  let at = 0;
  while (at < bytes.byteLength) {
    const entry = readRecord(bytes, view, at, isAlreadyVerified);
    entries.push(entry);
    at += entryRecordBytes(entry);
  }
  return entries;
}

/**
 * Like {@link decodeEntries}, but the entries stay valid after `bytes` is reused, so a log can keep
 * them. They must not be modified. If all entries are small, they share one copy of `bytes`.
 * Otherwise each has its own memory, so that keeping a large entry does not keep the others in
 * memory.
 */
export function decodeKeptEntries(bytes: Uint8Array, isAlreadyVerified = false): LogEntry[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const entries = decodeEntries(bytes, isAlreadyVerified);
  const hasLarge = entries.some(({ data }) => data.length >= LASTING_MIN_BYTES);
  const sharedCopy = hasLarge ? null : toRetainable(bytes);
  let at = 0;
  return entries.map(({ index, term, kind, data }) => {
    const end = at + HEADER_BYTES + data.length;
    const ownedData = sharedCopy?.subarray(at + HEADER_BYTES, end) ?? toRetainable(data);
    const entry = { index, term, kind, data: ownedData };
    cacheChecksum(entry, view.getUint32(at + CHECKSUM_OFFSET));
    at = end;
    return entry;
  });
}

/** Writes every header field except the checksum. Returns the end offset of the record. */
function writeHeader(view: DataView, at: number, entry: LogEntry): number {
  if (!isValidIndexOrTerm(entry.index) || !isValidIndexOrTerm(entry.term)) {
    throw new EncodeError("badField", `entry ${entry.index} of term ${entry.term} is out of range`);
  }
  if (entry.data.byteLength > ENTRY_DATA_MAX_BYTES) {
    throw new EncodeError("tooLarge", `entry ${entry.index} has ${entry.data.byteLength} bytes`);
  }
  const end = at + entryRecordBytes(entry);
  view.setUint32(at, end - at - CHECKSUMMED_RANGE_START);
  writeUint64(view, at + INDEX_OFFSET, entry.index);
  writeUint64(view, at + TERM_OFFSET, entry.term);
  view.setUint8(at + KIND_OFFSET, ENTRY_KINDS_BY_CODE.indexOf(entry.kind));
  return end;
}

/** The bytes of an entry's record that precede its data. */
function recordHeader(entry: LogEntry): Buffer {
  const header = Buffer.allocUnsafe(HEADER_BYTES);
  const view = new DataView(header.buffer, header.byteOffset, HEADER_BYTES);
  writeHeader(view, 0, entry);
  const checksum =
    checksumCache.get(entry) ??
    cacheChecksum(
      entry,
      checksumOf(entry.data, checksumOf(header.subarray(CHECKSUMMED_RANGE_START))),
    );
  view.setUint32(CHECKSUM_OFFSET, checksum);
  return header;
}

function writeRecord(bytes: Uint8Array, view: DataView, at: number, entry: LogEntry): number {
  const end = writeHeader(view, at, entry);
  copyShared(entry.data, bytes, at + HEADER_BYTES);
  const checksum =
    checksumCache.get(entry) ??
    cacheChecksum(entry, checksumOf(bytes.subarray(at + CHECKSUMMED_RANGE_START, end)));
  view.setUint32(at + CHECKSUM_OFFSET, checksum);
  return end;
}

function readRecord(
  bytes: Uint8Array,
  view: DataView,
  at: number,
  isAlreadyVerified: boolean,
): LogEntry {
  const remainingBytes = bytes.byteLength - at;
  if (remainingBytes < HEADER_BYTES) {
    throw new DecodeError("truncated", "the bytes end inside an entry");
  }
  const size = view.getUint32(at);
  if (size < CHECKSUMMED_HEADER_BYTES || size > CHECKSUMMED_HEADER_BYTES + ENTRY_DATA_MAX_BYTES) {
    throw badEntry("size", `has an invalid size of ${size} bytes`);
  }
  if (CHECKSUMMED_RANGE_START + size > remainingBytes) {
    throw new DecodeError("truncated", "the bytes end inside an entry");
  }
  const end = at + CHECKSUMMED_RANGE_START + size;
  const storedChecksum = view.getUint32(at + CHECKSUM_OFFSET);
  const checksum = isAlreadyVerified
    ? storedChecksum
    : checksumOf(bytes.subarray(at + CHECKSUMMED_RANGE_START, end));
  const index = readUint64(view, at + INDEX_OFFSET);
  const term = readUint64(view, at + TERM_OFFSET);
  if (checksum !== storedChecksum) {
    throw new DecodeError("badChecksum", `entry ${index} of term ${term}: checksum mismatch`);
  }
  const kind = ENTRY_KINDS_BY_CODE[view.getUint8(at + KIND_OFFSET)];
  if (kind === undefined) throw badEntry("kind", "has an unknown kind");
  if (!isValidIndexOrTerm(index)) throw badEntry("index", "has an index outside 1 to 2^53 - 1");
  if (!isValidIndexOrTerm(term)) throw badEntry("term", "has a term outside 1 to 2^53 - 1");
  return { index, term, kind, data: bytes.subarray(at + HEADER_BYTES, end) };
}

function isValidIndexOrTerm(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 1;
}

function badEntry(field: string, what: string): DecodeError {
  return new DecodeError("badField", `an entry ${what}`, { field: `LogEntry.${field}` });
}

function writeUint64(view: DataView, at: number, value: number): void {
  view.setUint32(at, Math.floor(value / 0x1_0000_0000));
  view.setUint32(at + 4, value >>> 0);
}

/** Exact up to 2^53 - 1. Larger values give an unsafe integer. */
function readUint64(view: DataView, at: number): number {
  return view.getUint32(at) * 0x1_0000_0000 + view.getUint32(at + 4);
}
