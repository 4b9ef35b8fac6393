import { isUint8Array } from "node:util/types";

/**
 * Checks that a value that the application wants to put in the Raft log is a Uint8Array. Other
 * typed arrays are refused because their `length` counts elements, not bytes, so every member would
 * store the wrong data.
 * @throws TypeError that names the argument.
 */
export function checkPassedBytes(name: string, value: unknown): void {
  if (isUint8Array(value)) return;
  const given = ArrayBuffer.isView(value) ? value.constructor.name : typeof value;
  throw new TypeError(`${name}: expected a Uint8Array or Buffer, was given ${given}`);
}
