/*
 * Splits a large reply into parts, so that the reply can be encoded and sent gradually. Each part
 * has:
 * - `framing`: the already encoded bytes, such as headers, that precede the part's key-value
 * records.
 * - `versionIds`: the store's internal ids of the records to encode. A range lists these ids as
 * `versions`. They are unrelated to etcd's per-key `version`.
 */
import * as etcd from "@quorate/wire/etcd";
import type { RangeView } from "../../../../kv/mvcc/range-view.ts";
import type { Call } from "../../rpc.ts";
import { toJson } from "../../transport/encoding/json-codec.ts";
import type { Branch } from "./branches.ts";
import { fieldPrefix, RANGE_REPLY_FORMATS } from "./reply-formats.ts";
import { type ReplyPart, SLICE_MAX_BYTES, SLICE_MIN_BYTES } from "./reply-slices.ts";

/** A reply without its records. */
export interface ReplyOutline {
  readonly header: etcd.ResponseHeader;
  /**
   * For a transaction, the branch that ran. Each of its steps is an index into `ranges`, or a
   * nested branch. Null for other replies.
   */
  readonly branch: Branch | null;
  readonly ranges: readonly Pick<etcd.RangeResponse, "more" | "count">[];
  /** Whether this is the reply to `DeleteRange`, whose only range holds the deleted records. */
  readonly isDelete?: boolean;
}

export type ReadResponse = etcd.Init<
  etcd.RangeResponse & etcd.TxnResponse & etcd.DeleteRangeResponse
>;

/** The length in gRPC's prefix has 32 bits. */
const MESSAGE_MAX_BYTES = 2 ** 32 - 1;
/**
 * A `RangeStream` message holds at most this many bytes of records, unless a single record is
 * larger. A reply is sent in writes of up to `SLICE_MAX_BYTES`, and an error can end the stream
 * between two writes. A message of this size fits into one write, so the error cannot truncate the
 * message.
 */
const STREAM_MESSAGE_MAX_BYTES = SLICE_MAX_BYTES - 2 * SLICE_MIN_BYTES;
const NO_VERSIONS = new Uint32Array(0);

/** Builds the reply as an object. `kvsOf` supplies the records of each range. */
export function buildResponse(
  { header, branch, ranges, isDelete = false }: ReplyOutline,
  kvsOf: (range: number) => readonly etcd.Init<etcd.KeyValue>[],
): ReadResponse {
  if (isDelete) return { header, deleted: ranges[0]?.count ?? 0, prevKvs: kvsOf(0) };
  const rangeResponse = (
    rangeIndex: number,
    ownHeader: Partial<etcd.ResponseHeader>,
  ): ReadResponse => {
    const { more = false, count = 0 } = ranges[rangeIndex] ?? {};
    return { header: ownHeader, kvs: kvsOf(rangeIndex), more, count };
  };
  const txnResponse = (
    { succeeded, steps }: Branch,
    ownHeader: Partial<etcd.ResponseHeader>,
  ): ReadResponse => ({
    header: ownHeader,
    succeeded,
    responses: steps.map((step) =>
      typeof step === "number"
        ? { responseRange: rangeResponse(step, { revision: header.revision }) }
        : { responseTxn: txnResponse(step, {}) },
    ),
  });
  return branch === null ? rangeResponse(0, header) : txnResponse(branch, header);
}

/**
 * Yields the parts of a reply that is sent as one message. `recordBytesPerRange[i]` is the encoded
 * size of the records of range i.
 * @throws EtcdError
 */
export function* messageParts(
  view: RangeView,
  outline: ReplyOutline,
  recordBytesPerRange: readonly number[],
  encoding: Call["encoding"],
): Generator<ReplyPart> {
  const framings =
    encoding === "grpc"
      ? grpcFramings(outline, recordBytesPerRange)
      : jsonFramings(outline, recordBytesPerRange);
  yield* framings.map((framing, rangeIndex) => ({
    framing,
    versionIds: view.ranges[rangeIndex]?.versions ?? NO_VERSIONS,
    keysOnly: view.ranges[rangeIndex]?.selection.keysOnly === true,
    startsMessage: rangeIndex === 0,
  }));
}

/** The messages of `RangeStream`. Only the last has the header, `more` and `count`. */
export function* streamParts(view: RangeView, outline: ReplyOutline): Generator<ReplyPart> {
  const { versions = NO_VERSIONS, selection } = view.ranges[0] ?? {};
  const keysOnly = selection?.keysOnly === true;
  const sizeOf = RANGE_REPLY_FORMATS.grpc.sizeOf(view.records);
  for (let start = 0, end = 0; ; start = end) {
    let bytes = 0;
    for (; end < versions.length; end++) {
      const recordBytes = sizeOf(versions[end] ?? 0, keysOnly);
      if (end > start && bytes + recordBytes > STREAM_MESSAGE_MAX_BYTES) break;
      bytes += recordBytes;
    }
    const isLast = end === versions.length;
    const [head, tail] = isLast ? encodeHeadAndTail(outline, 0, outline.header) : [EMPTY, EMPTY];
    const rangeBytes = head.length + bytes + tail.length;
    const lengthPrefix = fieldPrefix(1, rangeBytes);
    const framing = Buffer.concat([
      grpcPrefix(lengthPrefix.length + rangeBytes),
      lengthPrefix,
      head,
    ]);
    yield {
      framing,
      versionIds: versions.subarray(start, end),
      keysOnly,
      startsMessage: true,
    };
    if (!isLast) continue;
    yield { framing: tail, versionIds: NO_VERSIONS, keysOnly, startsMessage: false };
    return;
  }
}

/** The encoded bytes that precede the records of each range, and those that follow the last range. */
function grpcFramings(outline: ReplyOutline, recordBytesPerRange: readonly number[]): Buffer[] {
  const { header, branch } = outline;
  /**
   * The message in order. A buffer is encoded framing, and a number is a placeholder for that many
   * bytes of records.
   */
  const pieces: (Buffer | number)[] = [EMPTY];
  let totalBytes = 0;
  const add = (piece: Buffer | number): void => {
    pieces.push(piece);
    totalBytes += typeof piece === "number" ? piece : piece.length;
  };
  const addRange = (rangeIndex: number, ownHeader: Partial<etcd.ResponseHeader>): void => {
    const [head, tail] = encodeHeadAndTail(outline, rangeIndex, ownHeader);
    for (const piece of [head, recordBytesPerRange[rangeIndex] ?? 0, tail]) add(piece);
  };
  const addTxn = ({ succeeded, steps }: Branch, ownHeader: Partial<etcd.ResponseHeader>): void => {
    add(withoutGrpcPrefix(etcd.TxnResponse.frame({ header: ownHeader, succeeded })));
    for (const step of steps) {
      // Leave a slot for this response's length prefix, and fill it in once the length is known.
      const [prefixIndex, bytesBefore] = [pieces.push(EMPTY) - 1, totalBytes];
      if (typeof step === "number") addRange(step, { revision: header.revision });
      else addTxn(step, {});
      const bytes = totalBytes - bytesBefore;
      const innerPrefix = fieldPrefix(typeof step === "number" ? 1 : 4, bytes);
      const lengthPrefix = Buffer.concat([fieldPrefix(3, innerPrefix.length + bytes), innerPrefix]);
      pieces[prefixIndex] = lengthPrefix;
      totalBytes += lengthPrefix.length;
    }
  };
  if (branch === null) addRange(0, header);
  else addTxn(branch, header);
  pieces[0] = grpcPrefix(totalBytes);
  const framings: Buffer[][] = [[]];
  for (const piece of pieces) {
    if (typeof piece === "number") framings.push([]);
    else framings.at(-1)?.push(piece);
  }
  return framings.map((framing) => Buffer.concat(framing));
}

function jsonFramings(outline: ReplyOutline, recordBytesPerRange: readonly number[]): Buffer[] {
  // Give each range one placeholder record, at which the JSON is split below. An empty `kvs` would
  // be omitted from the JSON.
  const withPlaceholders = buildResponse(outline, () => [{}]);
  const readResponseType = outline.branch === null ? etcd.RangeResponse : etcd.TxnResponse;
  const [type, listOpening] =
    outline.isDelete === true
      ? [etcd.DeleteRangeResponse, ',"prev_kvs":[']
      : [readResponseType, ',"kvs":['];
  const hasRecords = (rangeIndex: number): boolean => (recordBytesPerRange[rangeIndex] ?? 0) > 0;
  return JSON.stringify(toJson(type, withPlaceholders))
    .split(`${listOpening}{}]`)
    .map((framing, rangeIndex) =>
      Buffer.from(
        `${hasRecords(rangeIndex - 1) ? "]" : ""}${framing}${hasRecords(rangeIndex) ? listOpening : ""}`,
      ),
    );
}

const EMPTY: Buffer = Buffer.alloc(0);

/** The fields before and after the records of a range. */
function encodeHeadAndTail(
  { ranges, isDelete = false }: ReplyOutline,
  rangeIndex: number,
  header: Partial<etcd.ResponseHeader>,
): [head: Buffer, tail: Buffer] {
  const { more = false, count = 0 } = ranges[rangeIndex] ?? {};
  if (isDelete) {
    return [withoutGrpcPrefix(etcd.DeleteRangeResponse.frame({ header, deleted: count })), EMPTY];
  }
  return [
    withoutGrpcPrefix(etcd.RangeResponse.frame({ header })),
    withoutGrpcPrefix(etcd.RangeResponse.frame({ more, count })),
  ];
}

function withoutGrpcPrefix(frame: Buffer): Buffer {
  return frame.subarray(etcd.GRPC_PREFIX_BYTES);
}

function grpcPrefix(messageBytes: number): Buffer {
  if (messageBytes > MESSAGE_MAX_BYTES) {
    const message =
      "quorate: a gRPC reply has at most 4 GiB: use RangeStream, or read the range in pages";
    throw new etcd.EtcdError(etcd.Code.invalidArgument, message);
  }
  const prefix = Buffer.alloc(etcd.GRPC_PREFIX_BYTES);
  prefix.writeUInt32BE(messageBytes, 1);
  return prefix;
}
