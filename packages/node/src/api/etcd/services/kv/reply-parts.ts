/* Lays out a large reply: what surrounds its records, and which of them follow each other. */
import * as etcd from "@quorate/wire/etcd";
import type { RangeView } from "../../../../kv/mvcc/range-view.ts";
import type { Call } from "../../rpc.ts";
import { toJson } from "../../transport/encoding/json-codec.ts";
import type { Branch } from "./branches.ts";
import { fieldOpening, REPLY_FORMATS } from "./reply-formats.ts";
import { type ReplyPart, SLICE_MAX_BYTES, SLICE_MIN_BYTES } from "./reply-slices.ts";

/** A reply without its records. */
export interface Outline {
  readonly header: etcd.ResponseHeader;
  /** Null unless it is the reply to a transaction. */
  readonly branch: Branch | null;
  readonly ranges: readonly Pick<etcd.RangeResponse, "more" | "count">[];
  /** It is the reply to `DeleteRange`, and its one range has the deleted records. */
  readonly isDelete?: boolean;
}

export type ReadResponse = etcd.Init<
  etcd.RangeResponse & etcd.TxnResponse & etcd.DeleteRangeResponse
>;

/** The length in gRPC's prefix has 32 bits. */
const MESSAGE_MAX_BYTES = 2 ** 32 - 1;
/**
 * A message of `RangeStream` has at most this much, or one record. It then fits into one slice, so that
 * an error follows a complete message.
 */
const CHUNK_BYTES = SLICE_MAX_BYTES - 2 * SLICE_MIN_BYTES;
const NO_VERSIONS = new Uint32Array(0);

/** The reply as a message, with `kvsOf` each range as its records. */
export function responseOf(
  { header, branch, ranges, isDelete = false }: Outline,
  kvsOf: (range: number) => readonly etcd.Init<etcd.KeyValue>[],
): ReadResponse {
  if (isDelete) return { header, deleted: ranges[0]?.count ?? 0, prevKvs: kvsOf(0) };
  const rangeOf = (at: number, own: Partial<etcd.ResponseHeader>): ReadResponse => {
    const { more = false, count = 0 } = ranges[at] ?? {};
    return { header: own, kvs: kvsOf(at), more, count };
  };
  const txnOf = (
    { succeeded, steps }: Branch,
    own: Partial<etcd.ResponseHeader>,
  ): ReadResponse => ({
    header: own,
    succeeded,
    responses: steps.map((step) =>
      typeof step === "number"
        ? { responseRange: rangeOf(step, { revision: header.revision }) }
        : { responseTxn: txnOf(step, {}) },
    ),
  });
  return branch === null ? rangeOf(0, header) : txnOf(branch, header);
}

/** The parts of one message. `sizes` are those of each range's records. @throws EtcdError */
export function* messageParts(
  view: RangeView,
  outline: Outline,
  sizes: readonly number[],
  encoding: Call["encoding"],
): Generator<ReplyPart> {
  const joints = encoding === "grpc" ? grpcJoints(outline, sizes) : jsonJoints(outline, sizes);
  yield* joints.map((joint, at) => ({
    joint,
    versions: view.ranges[at]?.versions ?? NO_VERSIONS,
    keysOnly: view.ranges[at]?.selection.keysOnly === true,
    startsMessage: at === 0,
  }));
}

/** The messages of `RangeStream`. Only the last has the header, `more` and `count`. */
export function* streamParts(view: RangeView, outline: Outline): Generator<ReplyPart> {
  const { versions = NO_VERSIONS, selection } = view.ranges[0] ?? {};
  const keysOnly = selection?.keysOnly === true;
  const sizeOf = REPLY_FORMATS.grpc.sizeOf(view.records);
  for (let start = 0, end = 0; ; start = end) {
    let bytes = 0;
    for (; end < versions.length; end++) {
      const recordBytes = sizeOf(versions[end] ?? 0, keysOnly);
      if (end > start && bytes + recordBytes > CHUNK_BYTES) break;
      bytes += recordBytes;
    }
    const isLast = end === versions.length;
    const [head, tail] = isLast ? aroundRecords(outline, 0, outline.header) : [EMPTY, EMPTY];
    const rangeBytes = head.length + bytes + tail.length;
    const opening = fieldOpening(1, rangeBytes);
    const joint = Buffer.concat([prefixOf(opening.length + rangeBytes), opening, head]);
    yield { joint, versions: versions.subarray(start, end), keysOnly, startsMessage: true };
    if (!isLast) continue;
    yield { joint: tail, versions: NO_VERSIONS, keysOnly, startsMessage: false };
    return;
  }
}

/** What precedes the records of each range, and what follows the last. */
function grpcJoints(outline: Outline, sizes: readonly number[]): Buffer[] {
  const { header, branch } = outline;
  /** A number stands for records of that size. */
  const pieces: (Buffer | number)[] = [EMPTY];
  let totalBytes = 0;
  const add = (piece: Buffer | number): void => {
    pieces.push(piece);
    totalBytes += typeof piece === "number" ? piece : piece.length;
  };
  const addRange = (at: number, own: Partial<etcd.ResponseHeader>): void => {
    const [head, tail] = aroundRecords(outline, at, own);
    for (const piece of [head, sizes[at] ?? 0, tail]) add(piece);
  };
  const addTxn = ({ succeeded, steps }: Branch, own: Partial<etcd.ResponseHeader>): void => {
    add(bodyOf(etcd.TxnResponse.frame({ header: own, succeeded })));
    for (const step of steps) {
      // The opening of an element of `responses` has its length, which is known only afterwards.
      const [place, bytesBefore] = [pieces.push(EMPTY) - 1, totalBytes];
      if (typeof step === "number") addRange(step, { revision: header.revision });
      else addTxn(step, {});
      const bytes = totalBytes - bytesBefore;
      const inner = fieldOpening(typeof step === "number" ? 1 : 4, bytes);
      const opening = Buffer.concat([fieldOpening(3, inner.length + bytes), inner]);
      pieces[place] = opening;
      totalBytes += opening.length;
    }
  };
  if (branch === null) addRange(0, header);
  else addTxn(branch, header);
  pieces[0] = prefixOf(totalBytes);
  const joints: Buffer[][] = [[]];
  for (const piece of pieces) {
    if (typeof piece === "number") joints.push([]);
    else joints.at(-1)?.push(piece);
  }
  return joints.map((joint) => Buffer.concat(joint));
}

function jsonJoints(outline: Outline, sizes: readonly number[]): Buffer[] {
  // An empty `kvs` is left out, so each range gets one record that marks the place.
  const marked = responseOf(outline, () => [{}]);
  const readType = outline.branch === null ? etcd.RangeResponse : etcd.TxnResponse;
  const [type, list] =
    outline.isDelete === true
      ? [etcd.DeleteRangeResponse, ',"prev_kvs":[']
      : [readType, ',"kvs":['];
  const hasRecords = (at: number): boolean => (sizes[at] ?? 0) > 0;
  return JSON.stringify(toJson(type, marked))
    .split(`${list}{}]`)
    .map((joint, at) =>
      Buffer.from(`${hasRecords(at - 1) ? "]" : ""}${joint}${hasRecords(at) ? list : ""}`),
    );
}

const EMPTY: Buffer = Buffer.alloc(0);

/** The fields before and after the records of a range. */
function aroundRecords(
  { ranges, isDelete = false }: Outline,
  at: number,
  header: Partial<etcd.ResponseHeader>,
): [head: Buffer, tail: Buffer] {
  const { more = false, count = 0 } = ranges[at] ?? {};
  if (isDelete) return [bodyOf(etcd.DeleteRangeResponse.frame({ header, deleted: count })), EMPTY];
  return [
    bodyOf(etcd.RangeResponse.frame({ header })),
    bodyOf(etcd.RangeResponse.frame({ more, count })),
  ];
}

function bodyOf(frame: Buffer): Buffer {
  return frame.subarray(etcd.GRPC_PREFIX_BYTES);
}

function prefixOf(messageBytes: number): Buffer {
  if (messageBytes > MESSAGE_MAX_BYTES) {
    const message =
      "quorate: a gRPC reply has at most 4 GiB: use RangeStream, or read the range in pages";
    throw new etcd.EtcdError(etcd.Code.invalidArgument, message);
  }
  const prefix = Buffer.alloc(etcd.GRPC_PREFIX_BYTES);
  prefix.writeUInt32BE(messageBytes, 1);
  return prefix;
}
