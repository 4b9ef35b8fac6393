/* Parses protobuf as etcd 3.5 and 3.6 do, and rejects the same inputs. Some error texts differ. */

/** What the reader needs to know about a field. */
export interface WireField {
  readonly jsonName: string;
  readonly isRepeated: boolean;
  /** The wire type of a single, unpacked value. */
  readonly wireType: number;
}

interface WireMessage<Field> {
  readonly name: string;
  readonly fieldsById: readonly (Field | undefined)[];
}

export const WireType = {
  varint: 0,
  fixed64: 1,
  delimited: 2,
  groupStart: 3,
  groupEnd: 4,
  fixed32: 5,
} as const;

/** A cursor in an encoded message. Its methods throw an `Error` for malformed bytes. */
export class FieldReader {
  /** The offset of the next byte to read. */
  at = 0;
  /**
   * The offset at which the message being read ends. Inside a nested message, this is the end of
   * the nested message.
   */
  end: number;
  /** The wire type of the last tag read. */
  wireType = 0;
  readonly #bytes: Buffer;
  /** The upper 32 bits of the last varint, signed. */
  #highBits = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = Buffer.isBuffer(bytes)
      ? bytes
      : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    this.end = bytes.length;
  }

  /**
   * Reads the next tag, and looks up its field number in `type`. Returns undefined for an unknown
   * field.
   */
  field<Field extends WireField>(type: WireMessage<Field>): Field | undefined {
    const tag = this.int32();
    const id = (tag >>> 3) | (this.#highBits << 29);
    const field = type.fieldsById[id];
    this.wireType = tag & 7;
    if (field?.wireType !== this.wireType) this.#checkUnexpectedTag(type.name, field, id, tag);
    return field;
  }

  #checkUnexpectedTag(type: string, field: WireField | undefined, id: number, tag: number): void {
    const { wireType } = this;
    if (wireType === WireType.groupEnd) {
      throw new Error(`proto: ${type}: wiretype end group for non-group`);
    }
    if (id <= 0) throw new Error(`proto: ${type}: illegal tag ${id} (wire type ${tag})`);
    if (field === undefined || this.isPacked(field)) return;
    const name = field.jsonName.replaceAll(/(?:^|_)(.)/gu, (_, first: string) =>
      first.toUpperCase(),
    );
    throw new Error(`proto: wrong wireType = ${wireType} for field ${name}`);
  }

  /** Whether the last tag begins a packed list of values of `field`. */
  isPacked(field: WireField): boolean {
    return (
      field.isRepeated && field.wireType === WireType.varint && this.wireType === WireType.delimited
    );
  }

  /**
   * Reads the length prefix of a length-delimited value, and returns the offset at which the value
   * ends.
   */
  delimitedEnd(): number {
    const length = this.int64();
    if (length < 0) throw new Error("proto: negative length found during unmarshaling");
    if (length > this.end - this.at) throw new Error("unexpected EOF");
    return this.at + length;
  }

  /**
   * Skips the value of the last tag read. If that value is a protobuf group, returns the number of
   * tags inside it, and otherwise 0. Stops early once that number exceeds `tagsMax`.
   */
  skip(tagsMax = Infinity): number {
    let tags = 0;
    for (let depth = 0, { wireType } = this; ; wireType = this.int32() & 7) {
      if (wireType === WireType.varint) this.int32();
      else if (wireType === WireType.delimited) this.at = this.delimitedEnd();
      else if (wireType === WireType.fixed64) this.at += 8;
      else if (wireType === WireType.fixed32) this.at += 4;
      else if (wireType === WireType.groupStart) depth += 1;
      else if (wireType === WireType.groupEnd) depth -= 1;
      else throw new Error(`proto: illegal wireType ${wireType}`);
      if (this.at > this.end) throw new Error("unexpected EOF");
      if (depth === 0 || ++tags > tagsMax) return tags;
    }
  }

  /** Reads a varint of up to ten bytes, and returns its lower 32 bits. */
  int32(): number {
    const firstByte = this.#bytes[this.at] ?? 0;
    if (firstByte >= 0x80 || this.at >= this.end) return this.#readMultiByteVarint();
    this.at += 1;
    this.#highBits = 0;
    return firstByte;
  }

  #readMultiByteVarint(): number {
    let low = 0;
    let high = 0;
    for (let shift = 0; shift < 64; shift += 7) {
      if (this.at >= this.end) throw new Error("unexpected EOF");
      const byte = this.#bytes[this.at++] ?? 0;
      const bits = byte & 0x7f;
      if (shift < 32) low |= bits << shift;
      if (shift >= 28) high |= shift === 28 ? bits >>> 4 : bits << (shift - 32);
      if (byte < 0x80) {
        this.#highBits = high;
        return low;
      }
    }
    throw new Error("proto: integer overflow");
  }

  /** Reads a 64-bit varint, and clamps it to the range of safe integers. */
  int64(): number {
    const low = this.int32() >>> 0;
    if (this.#highBits === 0) return low;
    const value = this.#highBits * 2 ** 32 + low;
    return Math.max(-Number.MAX_SAFE_INTEGER, Math.min(value, Number.MAX_SAFE_INTEGER));
  }

  /** Reads a 64-bit varint. Returns a bigint if the value is not a safe integer. */
  exactInt64(): number | bigint {
    const low = this.int32() >>> 0;
    const value = this.#highBits * 2 ** 32 + low;
    return Number.isSafeInteger(value) ? value : (BigInt(this.#highBits) << 32n) + BigInt(low);
  }

  /** Reads a 64-bit varint as a hexadecimal id. Returns null for 0. */
  hexId(): string | null {
    const low = this.int32() >>> 0;
    if (this.#highBits === 0) return low === 0 ? null : low.toString(16);
    return `${(this.#highBits >>> 0).toString(16)}${low.toString(16).padStart(8, "0")}`;
  }

  /** Reads a length-delimited value. The result shares memory with the input. */
  bytes(): Buffer {
    const end = this.delimitedEnd();
    const start = this.at;
    this.at = end;
    return this.#bytes.subarray(start, end);
  }
}
