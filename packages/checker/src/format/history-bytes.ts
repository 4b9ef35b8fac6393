import { isUtf8 } from "node:buffer";

import type { HistoryBytes } from "./operation.ts";

/** Encodes bytes for a history: as a string if they are valid UTF-8, and otherwise as base64. */
export function historyBytes(bytes: Uint8Array): HistoryBytes {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  return isUtf8(buffer) ? buffer.toString("utf8") : { b64: buffer.toString("base64") };
}

/** Decodes the bytes of a history's key or value. */
export function bytesOfHistory(bytes: HistoryBytes): Uint8Array {
  return typeof bytes === "string" ? Buffer.from(bytes, "utf8") : Buffer.from(bytes.b64, "base64");
}
