import { isUint8Array } from "node:util/types";

/**
 * Checks that a value that a program passes in for the log is a Uint8Array. The length of other
 * typed arrays counts elements, not bytes, so with one of those every member would store the wrong
 * data.
 *
 * @throws TypeError that names the argument.
 */
export function checkPassedBytes(name: string, value: unknown): void {
  if (isUint8Array(value)) return;
  const given = ArrayBuffer.isView(value) ? value.constructor.name : typeof value;
  throw new TypeError(`${name}: expected a Uint8Array or Buffer, was given ${given}`);
}
