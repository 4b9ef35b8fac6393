import { encodeFrameParts } from "../../src/protocol/codec/index.ts";
import type { WireMessage } from "../../src/protocol/wire-message.ts";

/** What `encodeFrameParts` gives; a part that is given whole is the same object. */
export function partsOf(message: WireMessage): Uint8Array[] {
  const parts: Uint8Array[] = [];
  encodeFrameParts(message, (bytes, start, end) => {
    parts.push(end - start === bytes.length ? bytes : bytes.subarray(start, end));
  });
  return parts;
}
