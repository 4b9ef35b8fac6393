/* Valid, equivalent encodings of a message that no common library writes. */
import { type Field, Message, WireType } from "@quorate/wire/etcd";
import type { SeededRandom } from "@quorate/wire/random";

export type Fields = Readonly<Record<string, unknown>>;

/** The probability of each unusual variation. */
const VARIATION_CHANCE = 0.12;
const UNKNOWN_IDS = [15, 63, 2047, 2 ** 29 - 1];

export function isZero(value: unknown): boolean {
  const isEmpty = (value as { length?: number } | null | undefined)?.length === 0;
  return isEmpty || value === undefined || value === null || value === 0 || value === false;
}

export function encodeUnusualProtobuf(
  random: SeededRandom,
  type: Message<unknown>,
  message: Fields,
): Buffer {
  return Buffer.concat(new UnusualWriter(random).fields(type, message));
}

class UnusualWriter {
  readonly #random: SeededRandom;

  constructor(random: SeededRandom) {
    this.#random = random;
  }

  /** The message's fields, each with its tag. Those of one list or `oneof` keep their order. */
  fields(type: Message<unknown>, message: Fields): Buffer[] {
    const random = this.#random;
    const members = type.fields.filter(({ isInOneOf }) => isInOneOf);
    const queues = type.fields.map((field) => {
      const value = message[field.name];
      if (field.isRepeated) return this.#list(field, (value ?? []) as unknown[]);
      if (!field.isInOneOf) return this.#single(field, value);
      if (value === undefined) return [];
      const replaced = random.chance(2 * VARIATION_CHANCE)
        ? [this.#decoy(random.pick(members))]
        : [];
      return [...replaced, this.#field(field, value)];
    });
    if (random.chance(VARIATION_CHANCE)) queues.push([this.#unknown()]);
    const turns = queues.flatMap((queue) => queue.map(() => queue));
    return (random.chance(0.5) ? random.shuffle(turns) : turns).flatMap((one) => one.splice(0, 1));
  }

  #list(field: Field, items: readonly unknown[]): Buffer[] {
    return items.map((item) =>
      field.wireType === WireType.varint && this.#random.chance(0.5)
        ? this.#delimited(field.id, this.#varint(item as number))
        : this.#field(field, item),
    );
  }

  #single(field: Field, value: unknown): Buffer[] {
    const random = this.#random;
    if (field.type instanceof Message) {
      if (isZero(value)) return [];
      const parts = this.fields(field.type, value as Fields);
      const first = random.chance(2 * VARIATION_CHANCE)
        ? [parts.splice(0, random.below(parts.length + 1))]
        : [];
      return [...first, parts].map((half) => this.#delimited(field.id, Buffer.concat(half)));
    }
    // See the difference `emptyRangeEnd`.
    if (field.name === "rangeEnd" && isZero(value)) return [];
    if (random.chance(VARIATION_CHANCE)) return [this.#decoy(field), this.#field(field, value)];
    return isZero(value) && !random.chance(VARIATION_CHANCE) ? [] : [this.#field(field, value)];
  }

  /** A value that a later one must replace. */
  #decoy(field: Field): Buffer {
    if (field.type instanceof Message) {
      return this.#field(field, { key: Buffer.from("decoy"), limit: 1, prevKv: true });
    }
    const isBytes = field.wireType === WireType.delimited;
    return isBytes
      ? this.#field(field, "decoy")
      : Buffer.concat([this.#tag(field.id, 0), Buffer.of(1)]);
  }

  #field({ id, type, wireType }: Field, value: unknown): Buffer {
    if (type instanceof Message) {
      return this.#delimited(id, Buffer.concat(this.fields(type, value as Fields)));
    }
    if (wireType === WireType.delimited) {
      return this.#delimited(id, Buffer.from((value ?? "") as string));
    }
    let number = BigInt(typeof value === "string" ? `0x${value}` : ((value ?? 0) as number));
    // Any number but 0 is true, and an enum has only 32 bits.
    if (type === "bool" && this.#random.chance(VARIATION_CHANCE)) {
      number <<= BigInt(this.#random.below(64));
    }
    if (typeof type !== "string" && this.#random.chance(VARIATION_CHANCE)) number += 2n ** 32n;
    return Buffer.concat([this.#tag(id, WireType.varint), this.#varint(number)]);
  }

  #unknown(): Buffer {
    const id = this.#random.pick(UNKNOWN_IDS);
    const { varint, fixed32, fixed64, groupStart, groupEnd } = WireType;
    const inGroup = this.#delimited(1, Buffer.from("grouped"));
    return Buffer.concat(
      this.#random.pick([
        [this.#tag(id, varint), this.#varint(-1)],
        [this.#tag(id, fixed32), Buffer.alloc(4, 8)],
        [this.#tag(id, fixed64), Buffer.alloc(8, 8)],
        [this.#delimited(id, Buffer.of(0xff, 0))],
        [this.#tag(id, groupStart), inGroup, this.#tag(id, groupEnd)],
      ]),
    );
  }

  #delimited(id: number, bytes: Buffer): Buffer {
    return Buffer.concat([this.#tag(id, WireType.delimited), this.#varint(bytes.length), bytes]);
  }

  #tag(id: number, wireType: number): Buffer {
    return this.#varint(id * 8 + wireType);
  }

  #varint(value: number | bigint): Buffer {
    const minBytes = this.#random.chance(VARIATION_CHANCE) ? this.#random.between(2, 10) : 1;
    const bytes: number[] = [];
    let rest = BigInt.asUintN(64, BigInt(value));
    for (; rest > 127n || bytes.length + 1 < minBytes; rest >>= 7n) {
      bytes.push(Number(rest & 127n) | 128);
    }
    return Buffer.from([...bytes, Number(rest)]);
  }
}
