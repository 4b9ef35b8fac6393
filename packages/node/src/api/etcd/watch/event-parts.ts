/*
 * A watch response with many events is encoded in parts, so that other work can run in between.
 * Each part is the encoding of one array of events.
 */
import type { WatchEvent } from "@quorate/wire";
import type { Init } from "@quorate/wire/etcd";
import { EventType, GRPC_PREFIX_BYTES, WatchResponse } from "@quorate/wire/etcd";
import type { Call } from "../rpc.ts";
import { copyIfView } from "../transport/encoding/byte-queue.ts";
import { toJson } from "../transport/encoding/json-codec.ts";

export type Events = NonNullable<Init<WatchResponse>["events"]>;

/**
 * Responses up to this size are copied into one buffer. Larger ones are written as separate
 * buffers.
 */
const JOINED_MAX_BYTES: number = 64 * 1024;

/**
 * Caches encodings by event array. Watches that receive the same events get the same array from the
 * store.
 */
const ENCODED_PART_CACHE = {
  grpc: new WeakMap<object, Buffer>(),
  json: new WeakMap<object, Buffer>(),
};

export function toEtcdEvent({ type, kv, prevKv }: WatchEvent): Events[number] {
  return { type: type === "put" ? EventType.PUT : EventType.DELETE, kv, prevKv };
}

/** Encodes `events` as one part. The result may be shared, and must not be changed. */
export function encodeEventPart(events: readonly WatchEvent[], encoding: Call["encoding"]): Buffer {
  const part =
    ENCODED_PART_CACHE[encoding].get(events) ?? encode(events.map(toEtcdEvent), encoding);
  ENCODED_PART_CACHE[encoding].set(events, part);
  return part;
}

/**
 * Encodes only the events of a response. In JSON, the result is the array's items with a leading
 * comma, so that parts can be concatenated. `frameParts` drops the first part's comma.
 */
function encode(events: Events, encoding: Call["encoding"]): Buffer {
  if (encoding === "grpc") {
    return copyIfView(WatchResponse.frame({ events }).subarray(GRPC_PREFIX_BYTES));
  }
  const list = JSON.stringify(toJson(WatchResponse, { events })["events"]);
  return Buffer.from(`,${list.slice(1, -1)}`);
}

/**
 * Encodes a response from its `fields` and from `parts`, which hold its already encoded events.
 * Returns the buffers to write.
 */
export function joinParts(
  fields: Init<WatchResponse>,
  parts: readonly Buffer[],
  encoding: Call["encoding"],
): Buffer[] {
  const buffers = frameParts(fields, parts, encoding);
  const length = buffers.reduce((sum, buffer) => sum + buffer.length, 0);
  if (length > JOINED_MAX_BYTES) return buffers;
  const combinedBuffer = Buffer.allocUnsafeSlow(length);
  buffers.reduce((at, buffer) => at + buffer.copy(combinedBuffer, at), 0);
  return [combinedBuffer];
}

function frameParts(
  fields: Init<WatchResponse>,
  parts: readonly Buffer[],
  encoding: Call["encoding"],
): Buffer[] {
  if (encoding === "json") {
    const unclosedJson = JSON.stringify({ result: toJson(WatchResponse, fields) }).slice(0, -2);
    const items = parts.map((part, at) => part.subarray(at === 0 ? 1 : 0));
    return [Buffer.from(`${unclosedJson},"events":[`), ...items, Buffer.from("]}}\n")];
  }
  const head = WatchResponse.frame(fields);
  const length = parts.reduce((sum, part) => sum + part.length, head.length - GRPC_PREFIX_BYTES);
  head.writeUInt32BE(length, 1);
  return [head, ...parts];
}
