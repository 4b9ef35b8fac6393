import protobuf from "protobufjs/light.js";

/** A 64-bit id in hexadecimal, as etcdctl prints it and like a `LeaseId`. Null is 0. */
export type HexId = string | null;

/**
 * An `int64` is a number, clamped to the safe integers. Ids need all 64 bits, so they are a
 * {@link HexId}. In JSON a lease's id is signed, and a member's is not.
 */
export type ScalarType = keyof Scalars;

/** An enum's field is a number, which may be none of `values`. */
export interface EnumType {
  readonly values: Readonly<Record<string, number>>;
}

export type ValueType = ScalarType | EnumType | Message<unknown>;

/** A function refers to a message that is defined later. */
type DeclaredType = ValueType | (() => Message<unknown>) | { readonly repeated: ValueType };

/** Its number, its type, and its name in JSON unless that is the snake case of its key. */
type Declaration = readonly [id: number, type: DeclaredType, jsonName?: string];

/** What each scalar decodes to. */
interface Scalars {
  bytes: Uint8Array;
  string: string;
  bool: boolean;
  int64: number;
  uint32: number;
  leaseId: HexId;
  memberId: HexId;
}

type ItemOf<Type> = Type extends ScalarType
  ? Scalars[Type]
  : Type extends Message<infer T>
    ? T
    : number;

/** A nested message is null if it is absent. Every other field has a zero value. */
type FieldOf<Type> = Type extends { readonly repeated: infer Item }
  ? readonly ItemOf<Item>[]
  : Type extends Message<infer T> | (() => Message<infer T>)
    ? T | null
    : ItemOf<Type>;

/** The type of a decoded message. */
export type Decoded<M> = M extends Message<infer T> ? T : never;

/** Defines a message, and derives its type from its fields. */
export function messageOf<const Fields extends Readonly<Record<string, Declaration>>>(
  name: string,
  fields: Fields,
): Message<{ readonly [Key in keyof Fields]: FieldOf<Fields[Key][1]> }> {
  return new Message(name, fields);
}

export interface Field {
  readonly name: string;
  readonly jsonName: string;
  readonly id: number;
  readonly type: ValueType;
  readonly isRepeated: boolean;
}

/** A message to encode. A field that is left out has its zero value. */
export type Init<T> = T extends Uint8Array | string | number | boolean | null
  ? T
  : T extends readonly (infer Item)[]
    ? readonly Init<Item>[]
    : { readonly [Key in keyof T]?: Init<T[Key]> };

/** The flag for compression and the length that precede each message of a gRPC call. */
export const GRPC_PREFIX_BYTES = 5;

const NO_PREFIX = new Uint8Array(GRPC_PREFIX_BYTES);
const NO_ITEMS: readonly never[] = Object.freeze([]);
const ZERO: Readonly<Record<ScalarType, unknown>> = {
  bytes: Buffer.alloc(0),
  string: "",
  bool: false,
  int64: 0,
  uint32: 0,
  leaseId: null,
  memberId: null,
};

// It is optional for protobufjs, but without it every id and revision would decode as garbage.
if (typeof protobuf.util.Long !== "function") {
  throw new TypeError("protobufjs has not found the package long");
}

// A nested transaction takes two levels, so the default of 100 is too low for one that is legal.
// The JSON gateway admits 512 levels, and a reply is only a few deeper than its request.
protobuf.util.recursionLimit = 520;
protobuf.Reader.recursionLimit = protobuf.util.recursionLimit;

/* The generated codecs call these methods, so no message is converted a second time. */
class Reader extends protobuf.BufferReader {
  override int64(): never {
    const { low, high } = super.int64();
    const value = high * 2 ** 32 + (low >>> 0);
    return Math.max(-Number.MAX_SAFE_INTEGER, Math.min(value, Number.MAX_SAFE_INTEGER)) as never;
  }

  override uint64(): never {
    const { low, high } = super.int64();
    const lowDigits = (low >>> 0).toString(16);
    if (high === 0) return (low === 0 ? null : lowDigits) as never;
    return `${(high >>> 0).toString(16)}${lowDigits.padStart(8, "0")}` as never;
  }
}

class Writer extends protobuf.BufferWriter {
  override uint64(id: string): protobuf.Writer {
    const low = Number.parseInt(id.slice(-8), 16);
    const high = id.length > 8 ? Number.parseInt(id.slice(0, -8), 16) : 0;
    return super.int64({ low, high, unsigned: true } as protobuf.Long);
  }
}

const root = new protobuf.Root();

/** A protobuf message. A decoded one has every field, and its bytes are views of the input. */
export class Message<T> {
  readonly name: string;
  readonly #declarations: Readonly<Record<string, Declaration>>;
  #fields: readonly Field[] | null = null;
  #zero: T | null = null;
  #type: protobuf.Type | null = null;

  constructor(name: string, declarations: Readonly<Record<string, Declaration>>) {
    this.name = name;
    this.#declarations = declarations;
  }

  get fields(): readonly Field[] {
    return (this.#fields ??= Object.entries(this.#declarations).map(fieldOf));
  }

  /** The message whose fields all have their zero value. */
  get zero(): T {
    const zeros = (): unknown => Object.fromEntries(this.fields.map((f) => [f.name, zeroOf(f)]));
    return (this.#zero ??= zeros() as T);
  }

  /** @throws Error if `bytes` are malformed. */
  decode(bytes: Uint8Array): T {
    const buffer = Buffer.isBuffer(bytes)
      ? bytes
      : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    return this.#compiled().decode(new Reader(buffer)) as T;
  }

  /** Encodes `message` behind gRPC's prefix. */
  frame(message: Init<T>): Buffer {
    const writer = new Writer();
    writer.raw(NO_PREFIX);
    const frame = this.#compiled()
      .encode(message as object, writer)
      .finish() as Buffer;
    frame.writeUInt32BE(frame.length - GRPC_PREFIX_BYTES, 1);
    return frame;
  }

  /** Fields have explicit presence, as in proto2: the zero operand of a `oneof` must be sent. */
  #compiled(): protobuf.Type {
    if (this.#type !== null) return this.#type;
    const type = new protobuf.Type(this.name);
    this.#type = type;
    root.add(type);
    for (const field of this.fields) {
      if (field.type instanceof Message) field.type.#compiled();
      const rule = field.isRepeated ? "repeated" : "optional";
      type.add(new protobuf.Field(field.name, field.id, wireTypeOf(field.type), rule));
    }
    const { zero } = this;
    type.ctor = function Decoded(this: object) {
      Object.assign(this, zero);
    } as unknown as protobuf.Type["ctor"];
    return type;
  }
}

function fieldOf([name, [id, declared, jsonName]]: [string, Declaration]): Field {
  const snakeCase = name.replaceAll(/[A-Z]/gu, (letter) => `_${letter.toLowerCase()}`);
  const field = { name, id, jsonName: jsonName ?? snakeCase };
  if (typeof declared === "function") return { ...field, type: declared(), isRepeated: false };
  return typeof declared === "object" && "repeated" in declared
    ? { ...field, type: declared.repeated, isRepeated: true }
    : { ...field, type: declared, isRepeated: false };
}

function zeroOf({ type, isRepeated }: Field): unknown {
  if (isRepeated) return NO_ITEMS;
  if (typeof type === "string") return ZERO[type];
  return type instanceof Message ? null : 0;
}

function wireTypeOf(type: ValueType): string {
  if (type instanceof Message) return type.name;
  if (typeof type !== "string") return "int32";
  return type === "leaseId" || type === "memberId" ? "uint64" : type;
}
