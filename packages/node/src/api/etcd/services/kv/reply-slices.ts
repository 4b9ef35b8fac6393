import { KEY_MAX_BYTES } from "@quorate/wire";
import type { RangeView } from "../../../../kv/mvcc/range-view.ts";
import type { ReplyFormat } from "./reply-formats.ts";

/**
 * A large reply is encoded and sent one buffer at a time. Such a buffer is called a slice. Even the
 * smallest slice has space for a record's key and metadata.
 */
export const SLICE_MIN_BYTES: number = 2 * KEY_MAX_BYTES;
/** A slice of this size takes one to five milliseconds to encode. */
export const SLICE_MAX_BYTES: number = 256 * 1024;
/** Space kept free for the bytes that follow a record's value. */
const TAIL_MAX_BYTES = 64;

/**
 * One part of a reply: some bytes that are already encoded, followed by key-value records from the
 * store.
 */
export interface ReplyPart {
  /** The encoded bytes that precede the records. */
  readonly framing: Uint8Array;
  /** The store's id for each record. A record is one version of a key. */
  readonly versionIds: Uint32Array;
  readonly keysOnly: boolean;
  /** Whether this part is the start of a new response message. Each message begins in a new slice. */
  readonly startsMessage: boolean;
}

/**
 * Encodes a large reply piece by piece into the reused buffer `slice`. Whenever the buffer is ready
 * to send, the generator yields the number of bytes in it. The length of the last slice is returned
 * instead of yielded. A value may span slices.
 *
 * The records come from `view`, which keeps the store from freeing them until they are encoded.
 * `view.effort` counts the CPU work done, and its `add` method returns true when it is time to
 * pause. The current slice is then sent even if it is not full.
 */
export function* fillSlices(
  view: RangeView,
  format: ReplyFormat,
  parts: Iterable<ReplyPart>,
  slice: Buffer,
): Generator<number, number, void> {
  const { records } = view;
  const flushThreshold = slice.length - SLICE_MIN_BYTES;
  let filledBytes = 0;
  for (const { framing, versionIds, keysOnly, startsMessage } of parts) {
    for (let copiedBytes = 0; copiedBytes < framing.length;) {
      if (filledBytes > flushThreshold || (filledBytes > 0 && copiedBytes === 0 && startsMessage)) {
        yield filledBytes;
        filledBytes = 0;
      }
      const piece = framing.subarray(copiedBytes, copiedBytes + slice.length - filledBytes);
      slice.set(piece, filledBytes);
      filledBytes += piece.length;
      copiedBytes += piece.length;
    }
    let isFirst = true;
    for (const version of versionIds) {
      if (filledBytes > flushThreshold || (filledBytes > 0 && view.effort.add(0))) {
        yield filledBytes;
        filledBytes = 0;
      }
      const key = records.keyOf(version);
      const valueBytes = keysOnly ? 0 : records.bytesOf(version) - key.length;
      const record = { key, valueBytes, fields: records.fieldsOf(version), isFirst };
      filledBytes = format.writeHead(slice, filledBytes, record);
      for (let copiedBytes = 0; copiedBytes < valueBytes;) {
        /** The JSON format writes values in base64, which takes 4 bytes for every 3. */
        const maxPieceBytes = 3 * Math.max(0, (slice.length - TAIL_MAX_BYTES - filledBytes) >> 2);
        // Look the value up again for each piece, because the store may move it in memory between
        // two slices.
        const piece = records.viewOf(version).subarray(copiedBytes, copiedBytes + maxPieceBytes);
        filledBytes = format.writeValue(slice, filledBytes, piece);
        copiedBytes += piece.length;
        if (copiedBytes < valueBytes && filledBytes > flushThreshold) {
          yield filledBytes;
          filledBytes = 0;
        }
      }
      filledBytes = format.writeTail(slice, filledBytes, record);
      isFirst = false;
      view.advance();
    }
  }
  return filledBytes;
}
