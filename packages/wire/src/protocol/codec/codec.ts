/** A message as the MessagePack array in its frame, with the type code first. */
export type Fields = readonly unknown[];

/** Converts one message type to fields and back. */
export interface Codec<M> {
  /**
   * First field of every body (docs/reference/protocol.md, "Frames"). A code is never reused, and all
   * fit one byte of MessagePack (0x00 to 0x7f).
   */
  readonly code: number;
  /**
   * Returns a new array that begins with `code`; the caller may modify it. Put a large binary field
   * at the top level, where the last one is sent without a copy.
   */
  toFields(message: M, code: number): unknown[];
  /**
   * Validates the fields that it knows, and ignores any that follow.
   * @throws DecodeError naming the first missing or invalid field.
   */
  fromFields(fields: Fields): M;
}

/**
 * Removes trailing fields that have their default value, which receivers fill in again. `defaults`
 * lists the defaults of the last fields, in order.
 */
export function withoutDefaults(fields: unknown[], defaults: readonly unknown[]): unknown[] {
  for (let at = defaults.length - 1; at >= 0 && fields.at(-1) === defaults[at]; at -= 1) {
    fields.pop();
  }
  return fields;
}

/** The field at `at`, or `absent` if the sender omitted it. */
export function fieldOr(fields: Fields, at: number, absent: unknown): unknown {
  return at < fields.length ? fields[at] : absent;
}
