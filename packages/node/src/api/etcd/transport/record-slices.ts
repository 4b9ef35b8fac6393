import type { KeyValue, RangeResponse } from "@quorate/wire/etcd";

/** About 5 ms of encoding. */
const SLICE_BYTES: number = 1024 * 1024;
/** A record takes as long to encode as this many bytes. */
const RECORD_BYTES = 256;

/**
 * The end of the slice of `kvs` that begins at `start`. A range's reply is encoded one slice in each
 * event loop iteration: the largest would otherwise stall a leader for longer than an election timeout.
 */
export function sliceEnd(kvs: readonly KeyValue[], start: number): number {
  let bytes = 0;
  let end = start;
  for (let kv = kvs[end]; kv !== undefined && bytes < SLICE_BYTES; kv = kvs[++end]) {
    bytes += RECORD_BYTES + kv.key.length + kv.value.length;
  }
  return end;
}

export function isLarge({ kvs }: RangeResponse): boolean {
  return kvs.length > 1 && sliceEnd(kvs, 0) < kvs.length;
}
