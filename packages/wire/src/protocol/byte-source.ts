/** What counts as a key, a value or a bound. Clients and a state machine's handlers share these rules. */
import { isAnyArrayBuffer } from "node:util/types";

const EXPECTED_TYPES =
  "text or bytes (a string, a Buffer, a typed array, a DataView or an ArrayBuffer)";
const EXPECTED_ATTACHED = "bytes whose buffer was not transferred or shrunk";
const EXPECTED_WELL_FORMED = "text without unpaired surrogates (pass its bytes instead)";

/** Null if `source` stands for exact bytes. Otherwise what was expected in its place. */
export function checkByteSource(source: unknown): string | null {
  // UTF-8 cannot encode an unpaired surrogate, and would turn each into the same replacement character.
  if (typeof source === "string") return source.isWellFormed() ? null : EXPECTED_WELL_FORMED;
  if (ArrayBuffer.isView(source)) return isOutOfBounds(source) ? EXPECTED_ATTACHED : null;
  if (isAnyArrayBuffer(source)) return isDetached(source) ? EXPECTED_ATTACHED : null;
  return EXPECTED_TYPES;
}

/** The bytes of a source that has passed {@link checkByteSource}. They are not copied. */
export function byteViewOf(source: ArrayBufferView | ArrayBufferLike): Uint8Array {
  if (!ArrayBuffer.isView(source)) return new Uint8Array(source);
  if (source instanceof Uint8Array) return source;
  return new Uint8Array(source.buffer, source.byteOffset, source.byteLength);
}

function isDetached(buffer: ArrayBufferLike): boolean {
  return "detached" in buffer && buffer.detached === true;
}

/**
 * Whether the view's buffer was transferred, or shrank below the end of the view. Such a typed
 * array reports length 0, like a valid empty array, but its methods throw.
 */
function isOutOfBounds(view: ArrayBufferView): boolean {
  try {
    // Calling `keys` throws for an out-of-bounds typed array. A DataView has no `keys`, but reading
    // its `byteLength` throws.
    if (view.byteLength === 0 && "keys" in view) Uint8Array.prototype.keys.call(view as Uint8Array);
    return false;
  } catch (error) {
    if (error instanceof TypeError) return true;
    throw error;
  }
}
