/* A response with many events is encoded a batch at a time, so that other work runs in between. */
import type { Init } from "@quorate/wire/etcd";
import { GRPC_PREFIX_BYTES, WatchResponse } from "@quorate/wire/etcd";
import type { Call } from "../rpc.ts";
import { owned } from "../transport/encoding/byte-queue.ts";
import { toJson } from "../transport/encoding/json-codec.ts";

export type Events = NonNullable<Init<WatchResponse>["events"]>;

export function encodePart(events: Events, encoding: Call["encoding"]): Buffer {
  if (encoding === "grpc") {
    return owned(WatchResponse.frame({ events }).subarray(GRPC_PREFIX_BYTES));
  }
  const list = JSON.stringify(toJson(WatchResponse, { events })["events"]);
  return Buffer.from(`,${list.slice(1, -1)}`);
}

/** The bytes of a response that has `fields`, and the events of `parts`. */
export function joinParts(
  fields: Init<WatchResponse>,
  parts: readonly Buffer[],
  encoding: Call["encoding"],
): Buffer[] {
  if (encoding === "json") {
    const start = JSON.stringify({ result: toJson(WatchResponse, fields) }).slice(0, -2);
    const items = parts.map((part, at) => part.subarray(at === 0 ? 1 : 0));
    return [Buffer.from(`${start},"events":[`), ...items, Buffer.from("]}}\n")];
  }
  const head = WatchResponse.frame(fields);
  const length = parts.reduce((sum, part) => sum + part.length, head.length - GRPC_PREFIX_BYTES);
  head.writeUInt32BE(length, 1);
  return [head, ...parts];
}
