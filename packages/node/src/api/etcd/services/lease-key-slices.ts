import type { Init } from "@quorate/wire/etcd";
import { LeaseTimeToLiveResponse } from "@quorate/wire/etcd";
import type { Clock } from "../../../ports/clock.ts";
import type { Call } from "../rpc.ts";
import { toJson } from "../transport/encoding/json-codec.ts";

/** The fields of the response other than its keys. */
type Head = Init<LeaseTimeToLiveResponse>;

/** The response is written in slices of this many keys. That many keys take at most 128 KiB. */
const SLICE_KEYS = 32;
/** The prefix of a gRPC message: a compression flag and the message's length. */
const PREFIX_BYTES = 5;

/** Sends a `LeaseTimeToLive` response, one slice per event loop iteration, and ends the call. */
export async function sendKeysInSlices(
  call: Call,
  clock: Clock,
  head: Head,
  keys: readonly Uint8Array[],
): Promise<void> {
  const encode = call.encoding === "grpc" ? grpcSlice : jsonSlice;
  for (let from = 0; from < keys.length && !call.isEnded; from += SLICE_KEYS) {
    const isLast = from + SLICE_KEYS >= keys.length;
    await new Promise<void>((resolve) => {
      call.sendReplyPart(encode(head, keys, from), isLast, () => clock.soon(resolve));
    });
    call.account.noteProgress();
  }
}

/**
 * Encodes the slice that starts at key number `from` as a protobuf message of its own. The client
 * still sees one response, because concatenated messages decode as one, with their repeated fields
 * merged. Only the first slice has a gRPC prefix, which gives the length of all slices together.
 */
function grpcSlice(head: Head, keys: readonly Uint8Array[], from: number): Buffer {
  const frame = LeaseTimeToLiveResponse.frame({ keys: keys.slice(from, from + SLICE_KEYS) });
  if (from > 0) return frame.subarray(PREFIX_BYTES);
  const headFrame = LeaseTimeToLiveResponse.frame(head);
  // In protobuf, each key is preceded by a one-byte field tag and a length of one or two bytes.
  const keysBytes = keys.reduce((sum, { length }) => sum + (length < 128 ? 2 : 3) + length, 0);
  headFrame.writeUInt32BE(headFrame.length - PREFIX_BYTES + keysBytes, 1);
  return Buffer.concat([headFrame, frame.subarray(PREFIX_BYTES)]);
}

function jsonSlice(head: Head, keys: readonly Uint8Array[], from: number): Buffer {
  const batch = keys.slice(from, from + SLICE_KEYS);
  const items = JSON.stringify(toJson(LeaseTimeToLiveResponse, { keys: batch })["keys"]);
  const fields = JSON.stringify(toJson(LeaseTimeToLiveResponse, head)).slice(0, -1);
  const prefix = from === 0 ? `${fields},"keys":[` : ",";
  return Buffer.from(prefix + items.slice(1, -1) + (from + SLICE_KEYS < keys.length ? "" : "]}"));
}
