/**
 * Handlers' keys and values are held as latin1 strings, one character for each byte. Those compare in
 * byte order, cannot change, and cost far less than buffers.
 */
import { byteViewOf, checkByteSource, KEY_MAX_BYTES } from "@quorate/wire";

const NON_ASCII = /[^\0-\x7F]/u;
const SHOWN_KEY_MAX_BYTES = 100;

/** @throws TypeError for whatever a client refuses in that place. */
export function byteStringOf(given: unknown, what: "key" | "value" | "bound" = "key"): string {
  if (typeof given === "string" && !NON_ASCII.test(given)) return given;
  const expected = checkByteSource(given);
  if (expected !== null) {
    const advice =
      what === "value" && typeof given !== "string" ? ": use json() for other data" : "";
    throw new TypeError(`a ${what} must be ${expected}${advice}`);
  }
  if (typeof given === "string") return latin1(Buffer.from(given));
  return latin1(byteViewOf(given as ArrayBufferView | ArrayBufferLike));
}

export function latin1(bytes: Uint8Array): string {
  return Buffer.prototype.toString.call(bytes, "latin1");
}

export function bytesOf(byteString: string): Buffer {
  return Buffer.from(byteString, "latin1");
}

export function textOf(byteString: string): string {
  return NON_ASCII.test(byteString) ? bytesOf(byteString).toString() : byteString;
}

export function quoteKey(key: string): string {
  return JSON.stringify(textOf(key.slice(0, SHOWN_KEY_MAX_BYTES)));
}

/** The first key after all that begin with `prefix`, which must not consist of 0xff alone. */
export function endOfPrefix(prefix: string): string {
  let last = prefix.length - 1;
  while (prefix.codePointAt(last) === 0xff) last -= 1;
  return prefix.slice(0, last) + String.fromCodePoint((prefix.codePointAt(last) ?? 0) + 1);
}

/** @throws RangeError unless handlers may use this key, or all keys with this prefix. */
export function checkKey(key: string, prefixes: readonly string[]): string {
  if (!prefixes.some((prefix) => key.startsWith(prefix))) {
    throw new RangeError(
      `the key ${quoteKey(key)} begins with none of the keyPrefixes ${JSON.stringify(prefixes.map(textOf))}, an option of defineStateMachine`,
    );
  }
  if (key.length <= KEY_MAX_BYTES) return key;
  throw new RangeError(`a key has at most ${KEY_MAX_BYTES} bytes, not ${key.length}`);
}
