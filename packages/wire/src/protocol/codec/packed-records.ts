import type { KeyRecord, LeaseId } from "../store.ts";
import { asBytes, asInteger, badField } from "./checks.ts";
import { asUncheckedArray } from "./checks.ts";
import { asLeaseId } from "./records.ts";

/**
 * Key-value records as one byte buffer and one flat array, so that a node need not build and encode
 * an object per record.
 */
export interface PackedRecords {
  /** The key and then the value of each record, without gaps. */
  readonly bytes: Uint8Array;
  /**
   * Six consecutive items per record: key length, value length, createRevision, modRevision,
   * version and lease.
   */
  readonly columns: readonly (number | LeaseId | null)[];
}

const COLUMNS_PER_RECORD = 6;
const LEASE_COLUMN = 5;

export function asPackedRecords(bytes: unknown, columns: unknown, field: string): PackedRecords {
  const packed = {
    bytes: asBytes(bytes, field),
    columns: asUncheckedArray(columns, field) as unknown[],
  };
  let sizeBytes = 0;
  for (let at = 0; at < packed.columns.length; at++) {
    const value = packed.columns[at];
    const column = at % COLUMNS_PER_RECORD;
    if (column < 2) sizeBytes += asInteger(value, field);
    else if (column < LEASE_COLUMN) asInteger(value, field);
    else if (value !== null) asLeaseId(value, field);
    // Normalize -0 to 0 (`-0 === 0` is true). This is done in place, because the decoded array
    // itself is returned.
    if (value === 0) packed.columns[at] = 0;
  }
  if (packed.columns.length % COLUMNS_PER_RECORD !== 0 || sizeBytes !== packed.bytes.length) {
    throw badField(field, "whole records whose lengths add up to their bytes");
  }
  return packed as PackedRecords;
}

/** The keys and values are views of the packed bytes. */
export function unpackRecords(packed: PackedRecords): KeyRecord[] {
  const records: KeyRecord[] = [];
  visitPackedRecords(packed, (record) => records.push(record));
  return records;
}

/** Like {@link unpackRecords}, one record at a time. */
export function visitPackedRecords(
  packed: PackedRecords,
  visit: (record: KeyRecord) => void,
): void {
  const cursor = new PackedRecordCursor(packed);
  for (let record = cursor.take(); record !== undefined; record = cursor.take()) visit(record);
}

/** Unpacks each record only when it is wanted, so that it can die young. */
export class PackedRecordCursor {
  /** The number of all records, including those that have been taken. */
  readonly count: number;
  readonly #buffer: ArrayBufferLike;
  readonly #columns: PackedRecords["columns"];
  #nextColumn = 0;
  #nextByte: number;

  constructor({ bytes, columns }: PackedRecords) {
    this.count = columns.length / COLUMNS_PER_RECORD;
    this.#buffer = bytes.buffer;
    this.#columns = columns;
    this.#nextByte = bytes.byteOffset;
  }

  /** The next record, or undefined at the end. Its key and value are views of the packed bytes. */
  take(): KeyRecord | undefined {
    const columns = this.#columns;
    const at = this.#nextColumn;
    if (at >= columns.length) return undefined;
    const keyAt = this.#nextByte;
    const valueAt = keyAt + (columns[at] as number);
    const end = valueAt + (columns[at + 1] as number);
    this.#nextColumn += COLUMNS_PER_RECORD;
    this.#nextByte = end;
    // Views are created with the Uint8Array constructor, which takes half the time of `subarray`.
    return {
      key: new Uint8Array(this.#buffer, keyAt, valueAt - keyAt),
      createRevision: columns[at + 2] as number,
      modRevision: columns[at + 3] as number,
      version: columns[at + 4] as number,
      value: new Uint8Array(this.#buffer, valueAt, end - valueAt),
      lease: columns[at + LEASE_COLUMN] as LeaseId | null,
    };
  }
}
