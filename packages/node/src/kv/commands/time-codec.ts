import { ENTRY_DATA_MAX_BYTES, unclearedBytes } from "@quorate/wire";
import { STAMP_TIME_MAX_MS } from "../primitives/stamp.ts";
import { type Allocate, invalid } from "./command-parts.ts";
import { readUint32 } from "../encoding/integers.ts";
import type { DecodedCommand } from "./kv-command.ts";

/*
 * Command format 6 puts the leader's wall-clock time in front of a command in format 2 to 5:
 *
 *   u8 format version (6) | u8 (always 1) | u48 time in ms since 1970 | the inner command
 */
export const TIMED_VERSION = 6;
export const TIME_PREFIX_BYTES = 8;

/**
 * Encodes a command with its time as a prefix. To avoid a copy, `allocate` reserves room for the
 * prefix in front of each buffer that it returns. `encode` must return the last buffer that it
 * allocated.
 * If the command fits in an entry only without the prefix, the prefix is omitted, so that the prefix
 * does not lower the documented limit.
 */
export function withTime(timeMs: number, encode: (allocate: Allocate) => Uint8Array): Uint8Array {
  let data!: Uint8Array;
  const command = encode((sizeBytes) => {
    data = unclearedBytes(TIME_PREFIX_BYTES + sizeBytes);
    return data.subarray(TIME_PREFIX_BYTES);
  });
  if (data.length > ENTRY_DATA_MAX_BYTES) return command;
  data[0] = TIMED_VERSION;
  data[1] = 1;
  // Clamp the time to the valid range, so that a wrong clock cannot make a write invalid.
  let rest = Math.min(Math.max(1, Math.floor(timeMs)), STAMP_TIME_MAX_MS);
  for (let at = TIME_PREFIX_BYTES - 1; at >= 2; at--) {
    data[at] = rest % 256;
    rest = Math.floor(rest / 256);
  }
  return data;
}

/**
 * Reads the leader's wall-clock time, in ms since 1970, without decoding the rest of the command.
 * Null if the command has no valid time prefix.
 */
export function wallClockOf(data: Uint8Array): number | null {
  if (data[0] !== TIMED_VERSION || data[1] !== 1 || data.length <= TIME_PREFIX_BYTES) return null;
  const timeMs = (readUint32(data, 0) & 0xffff) * 2 ** 32 + readUint32(data, 4);
  return timeMs >= 1 && timeMs <= STAMP_TIME_MAX_MS ? timeMs : null;
}

/**
 * Decodes a command that has a time prefix. `decodeInner` must return a new object, because this
 * function adds the time to it.
 */
export function decodeTimed(
  data: Uint8Array,
  decodeInner: (data: Uint8Array) => DecodedCommand,
): DecodedCommand {
  const proposedAtMs = wallClockOf(data);
  if (proposedAtMs === null) return invalid("the time of the command is malformed");
  const command = decodeInner(data.subarray(TIME_PREFIX_BYTES));
  return command.kind === "invalid" ? command : Object.assign(command, { proposedAtMs });
}
