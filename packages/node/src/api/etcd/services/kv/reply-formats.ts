/* Encodes the records of a range straight from the store, as the two wires would from objects. */
import { copyShared } from "@quorate/wire";
import * as etcd from "@quorate/wire/etcd";
import { leaseIdOf, leaseNumber } from "../../../../kv/lease-id.ts";
import type { ViewRecords } from "../../../../kv/mvcc/range-view.ts";
import type { VersionFields } from "../../../../kv/mvcc/version-table.ts";
import { toJson } from "../../transport/encoding/json-codec.ts";

/** A reply without its records. `isTxn` is false for the reply to `Range`, which has one range. */
export interface Outline {
  readonly header: etcd.ResponseHeader;
  readonly isTxn: boolean;
  readonly ranges: readonly {
    readonly more: boolean;
    readonly count: number;
    /** The sum of {@link ReplyFormat.sizeOf}. */
    readonly recordsBytes: number;
  }[];
}

/** The writers return the offset at which they have stopped. */
export interface ReplyFormat {
  /** What precedes the records of each range, and what follows the last. @throws EtcdError */
  jointsOf(outline: Outline): Uint8Array[];
  /** Returns what measures a record. In JSON that is an estimate. */
  sizeOf(records: ViewRecords): (version: number, keysOnly: boolean) => number;
  /** Writes all that precedes the bytes of the value. */
  writeHead(slice: Buffer, at: number, record: RecordHead): number;
  /** Every piece of a value but the last is a multiple of three bytes. It may grow by a third. */
  writeValue(slice: Buffer, at: number, piece: Uint8Array): number;
  writeTail(slice: Buffer, at: number, record: RecordHead): number;
}

export interface RecordHead {
  readonly key: Uint8Array;
  readonly valueBytes: number;
  readonly fields: VersionFields;
  readonly isFirst: boolean;
}

/** The reply as a message, with `kvsOf` each range as its records. */
export function responseOf(
  { header, isTxn, ranges }: Omit<Outline, "ranges"> & { ranges: readonly RangeTotals[] },
  kvsOf: (range: number) => readonly etcd.Init<etcd.KeyValue>[],
): etcd.Init<etcd.RangeResponse & etcd.TxnResponse> {
  const stepHeader = isTxn ? { revision: header.revision } : header;
  const steps = ranges.map(({ more, count }, at) => ({
    responseRange: { header: stepHeader, kvs: kvsOf(at), more, count },
  }));
  return isTxn ? { header, succeeded: true, responses: steps } : (steps[0]?.responseRange ?? {});
}

type RangeTotals = Pick<etcd.RangeResponse, "more" | "count">;

/** The length in gRPC's prefix has 32 bits. */
const MESSAGE_MAX_BYTES = 2 ** 32 - 1;

const numberTag = (field: number): number => field * 8;
const bytesTag = (field: number): number => field * 8 + 2;

const GRPC: ReplyFormat = {
  jointsOf({ header, isTxn, ranges }) {
    const start = isTxn ? bodyOf(etcd.TxnResponse.frame({ header, succeeded: true })) : EMPTY;
    const stepHeader = isTxn ? { revision: header.revision } : header;
    const head = bodyOf(etcd.RangeResponse.frame({ header: stepHeader }));
    const joints = [Buffer.concat([Buffer.alloc(etcd.GRPC_PREFIX_BYTES), start])];
    let totalBytes = -etcd.GRPC_PREFIX_BYTES;
    for (const { more, count, recordsBytes } of ranges) {
      const tail = bodyOf(etcd.RangeResponse.frame({ more, count }));
      const opening = isTxn ? stepOpening(head.length + recordsBytes + tail.length) : EMPTY;
      joints.push(Buffer.concat([joints.pop() ?? EMPTY, opening, head]), Buffer.from(tail));
      totalBytes += recordsBytes;
    }
    for (const { length } of joints) totalBytes += length;
    if (totalBytes > MESSAGE_MAX_BYTES) {
      const message =
        "quorate: a gRPC reply has at most 4 GiB: read the range in pages, with a limit";
      throw new etcd.EtcdError(etcd.Code.invalidArgument, message);
    }
    joints[0]?.writeUInt32BE(totalBytes, 1);
    return joints;
  },
  sizeOf: (records) => (version, keysOnly) => {
    const keyBytes = records.keyBytesOf(version);
    const valueBytes = keysOnly ? 0 : records.bytesOf(version) - keyBytes;
    return fieldSize(recordSize(keyBytes, valueBytes, records.fieldsOf(version)));
  },
  writeHead(slice, start, { key, valueBytes, fields }) {
    let at = writeField(slice, start, bytesTag(2), recordSize(key.length, valueBytes, fields));
    at = writeField(slice, at, bytesTag(1), key.length);
    copyShared(key, slice, at);
    at = writeField(slice, at + key.length, numberTag(2), fields.createRevision);
    at = writeField(slice, at, numberTag(3), fields.modRevision);
    at = writeField(slice, at, numberTag(4), fields.version);
    return valueBytes === 0 ? at : writeField(slice, at, bytesTag(5), valueBytes);
  },
  writeValue(slice, at, piece) {
    copyShared(piece, slice, at);
    return at + piece.length;
  },
  writeTail(slice, start, { fields }) {
    let { leaseHigh: high, leaseLow: low } = fields;
    if (high === 0 && low === 0) return start;
    let at = slice.writeUInt8(numberTag(6), start);
    for (; high > 0 || low > 127; high >>>= 7) {
      slice[at++] = (low & 127) | 128;
      low = ((low >>> 7) | (high << 25)) >>> 0;
    }
    return slice.writeUInt8(low, at);
  },
};

const EMPTY = Buffer.alloc(0);

function bodyOf(frame: Buffer): Buffer {
  return frame.subarray(etcd.GRPC_PREFIX_BYTES);
}

/** Opens an element of a transaction's `responses`, and its `responseRange`. */
function stepOpening(rangeBytes: number): Buffer {
  const opening = Buffer.alloc(20);
  const at = writeField(opening, 0, bytesTag(3), fieldSize(rangeBytes));
  return opening.subarray(0, writeField(opening, at, bytesTag(1), rangeBytes));
}

function recordSize(keyBytes: number, valueBytes: number, fields: VersionFields): number {
  const { createRevision, modRevision, version, leaseHigh, leaseLow } = fields;
  const numbers = 3 + varintSize(createRevision) + varintSize(modRevision) + varintSize(version);
  const leaseBits = leaseHigh === 0 ? 32 - Math.clz32(leaseLow) : 64 - Math.clz32(leaseHigh);
  const lease = leaseBits === 0 ? 0 : 1 + Math.ceil(leaseBits / 7);
  return fieldSize(keyBytes) + numbers + (valueBytes === 0 ? 0 : fieldSize(valueBytes)) + lease;
}

function fieldSize(bytes: number): number {
  return 1 + varintSize(bytes) + bytes;
}

function varintSize(value: number): number {
  let size = 1;
  for (let bound = 128; value >= bound; bound *= 128) size += 1;
  return size;
}

/** Writes a tag, and a number or a length. Revisions exceed 32 bits after a restore. */
function writeField(slice: Buffer, start: number, tag: number, value: number): number {
  let at = start;
  let rest = value;
  slice[at++] = tag;
  for (; rest > 127; rest = Math.floor(rest / 128)) slice[at++] = (rest & 127) | 128;
  slice[at] = rest;
  return at + 1;
}

const JSON_RECORD_BYTES = 128;

const JSON_TEXT: ReplyFormat = {
  jointsOf(outline) {
    const { isTxn, ranges } = outline;
    // An empty `kvs` is left out, so each range gets one record that marks the place.
    const marked = responseOf(outline, () => [{}]);
    const text = JSON.stringify(toJson(isTxn ? etcd.TxnResponse : etcd.RangeResponse, marked));
    const hasRecords = (at: number): boolean => (ranges[at]?.recordsBytes ?? 0) > 0;
    return text
      .split(',"kvs":[{}]')
      .map(
        (joint, at) =>
          `${hasRecords(at - 1) ? "]" : ""}${joint}${hasRecords(at) ? ',"kvs":[' : ""}`,
      )
      .map((joint) => Buffer.from(joint));
  },
  sizeOf: (records) => (version, keysOnly) => {
    const bytes = keysOnly ? records.keyBytesOf(version) : records.bytesOf(version);
    return JSON_RECORD_BYTES + Math.ceil((bytes * 4) / 3);
  },
  writeHead(slice, at, { key, valueBytes, fields, isFirst }) {
    const text =
      `${isFirst ? "" : ","}{"key":"${base64Of(key)}","create_revision":"${fields.createRevision}",` +
      `"mod_revision":"${fields.modRevision}","version":"${fields.version}${valueBytes > 0 ? '","value":"' : ""}`;
    return at + slice.write(text, at, "latin1");
  },
  writeValue: (slice, at, piece) => at + slice.write(base64Of(piece), at, "latin1"),
  writeTail(slice, at, { fields }) {
    const lease = leaseIdOf(fields);
    const text = lease === null ? '"}' : `","lease":"${leaseNumber(lease)}"}`;
    return at + slice.write(text, at, "latin1");
  },
};

function base64Of({ buffer, byteOffset, length }: Uint8Array): string {
  return Buffer.from(buffer, byteOffset, length).toString("base64");
}

export const REPLY_FORMATS: Readonly<Record<"grpc" | "json", ReplyFormat>> = {
  grpc: GRPC,
  json: JSON_TEXT,
};
