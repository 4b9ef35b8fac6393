import protobuf from "protobufjs/light.js";
import { FieldReader, type WireField, WireType } from "./field-reader.ts";

/**
 * A 64-bit id as a hexadecimal string, as etcdctl prints it. `LeaseId` uses the same format. Null
 * represents the id 0.
 */
export type HexId = string | null;

/**
 * A signed 64-bit integer: a number if it is a safe integer, and otherwise a bigint. Each id thus
 * has one representation, and can be compared with `===`.
 */
export type WatchId = number | bigint;

/**
 * The name of a scalar field type. An `int64` decodes to a number, clamped to the safe integers.
 * Ids need all 64 bits, so they decode to a {@link HexId} or a {@link WatchId}. `leaseId` and
 * `memberId` are separate types because JSON shows lease ids as signed and member ids as unsigned.
 */
export type ScalarType = keyof DecodedScalars;

/** An enum field decodes to a number, which is not necessarily one of `values`. */
export interface EnumType {
  readonly values: Readonly<Record<string, number>>;
}

export type ValueType = ScalarType | EnumType | Message<unknown>;

/**
 * A field's declared type. The function form is a lazy reference to a message that is defined
 * later.
 */
type DeclaredType = ValueType | (() => Message<unknown>) | { readonly repeated: ValueType };

/**
 * A field's number, its type, and its JSON name. The JSON name defaults to the field's key in snake
 * case.
 */
type FieldDeclaration = readonly [id: number, type: DeclaredType, jsonName?: string];

/** What each scalar decodes to. */
interface DecodedScalars {
  bytes: Uint8Array;
  string: string;
  bool: boolean;
  int64: number;
  uint32: number;
  leaseId: HexId;
  memberId: HexId;
  watchId: WatchId;
}

type DecodedValue<Type> = Type extends ScalarType
  ? DecodedScalars[Type]
  : Type extends Message<infer T>
    ? T
    : number;

/** A nested message is null if it is absent. Every other field has a zero value. */
type DecodedField<Type> = Type extends { readonly repeated: infer Item }
  ? readonly DecodedValue<Item>[]
  : Type extends Message<infer T> | (() => Message<infer T>)
    ? T | null
    : DecodedValue<Type>;

/** The type of a decoded message. */
export type Decoded<M> = M extends Message<infer T> ? T : never;

/**
 * Defines a protobuf message, and derives its TypeScript type from `fields`. `oneOf` lists the
 * fields that form a protobuf `oneof`.
 */
export function messageOf<const Fields extends Readonly<Record<string, FieldDeclaration>>>(
  name: string,
  fields: Fields,
  oneOf: readonly (keyof Fields & string)[] = [],
): Message<{ readonly [Key in keyof Fields]: DecodedField<Fields[Key][1]> }> {
  return new Message(name, fields, oneOf);
}

export interface Field extends WireField {
  readonly name: string;
  readonly id: number;
  readonly type: ValueType;
  readonly isInOneOf: boolean;
}

/**
 * The encoder's input type: `T` with every field optional. An omitted field has its zero value, and
 * fields with zero values are not encoded.
 */
export type Init<T> = T extends Uint8Array | string | number | bigint | boolean | null
  ? T
  : T extends readonly (infer Item)[]
    ? readonly Init<Item>[]
    : { readonly [Key in keyof T]?: Init<T[Key]> };

/** The size of the prefix of each gRPC message: a 1-byte compression flag and a 4-byte length. */
export const GRPC_PREFIX_BYTES = 5;

const BLANK_PREFIX = new Uint8Array(GRPC_PREFIX_BYTES);
const NO_ITEMS: readonly never[] = Object.freeze([]);
const SCALAR_ZERO_VALUES: Readonly<Record<ScalarType, unknown>> = {
  bytes: Buffer.alloc(0),
  string: "",
  bool: false,
  int64: 0,
  uint32: 0,
  leaseId: null,
  memberId: null,
  watchId: 0,
};

// Maximum protobuf nesting depth. Each nested transaction adds two levels, so protobufjs's default
// of 100 would reject valid transactions. The JSON gateway accepts requests with up to 512 levels.
// The extra 8 are for replies, which are nested slightly deeper than their requests.
const DEPTH_MAX = 520;
protobuf.util.recursionLimit = DEPTH_MAX;

/*
 * Overrides the methods that protobufjs's generated encoders call, so that they accept a HexId or
 * WatchId as it is. This avoids converting each message before encoding it.
 */
class IdAwareWriter extends protobuf.BufferWriter {
  override uint64(id: string): protobuf.Writer {
    const low = Number.parseInt(id.slice(-8), 16);
    const high = id.length > 8 ? Number.parseInt(id.slice(0, -8), 16) : 0;
    return super.int64({ low, high, unsigned: true } as protobuf.Long);
  }

  /** etcd's API never uses `sint64`, so that type name is reused here to encode a {@link WatchId}. */
  override sint64(id: unknown): protobuf.Writer {
    if (typeof id !== "bigint") return super.int64(id as number);
    return this.uint64(BigInt.asUintN(64, id).toString(16));
  }
}

const typeRegistry = new protobuf.Root();

/**
 * The definition of a protobuf message type, with its encoder and decoder. Decoding fills in every
 * field. Decoded `bytes` fields share memory with the input.
 */
export class Message<T> {
  readonly name: string;
  readonly #declarations: Readonly<Record<string, FieldDeclaration>>;
  readonly #oneOf: readonly string[];
  #fields: readonly Field[] | null = null;
  #fieldsById: (Field | undefined)[] | null = null;
  #zero: T | null = null;
  #emptyMessageFactory: ((zero: unknown) => unknown) | null = null;
  #compiledEncoder: protobuf.Type | null = null;

  constructor(
    name: string,
    declarations: Readonly<Record<string, FieldDeclaration>>,
    oneOf: readonly string[],
  ) {
    this.name = name;
    this.#declarations = declarations;
    this.#oneOf = oneOf;
  }

  get fields(): readonly Field[] {
    return (this.#fields ??= Object.entries(this.#declarations).map(([name, declaration]) =>
      resolveField(name, declaration, this.#oneOf.includes(name)),
    ));
  }

  get fieldsById(): readonly (Field | undefined)[] {
    if (this.#fieldsById !== null) return this.#fieldsById;
    this.#fieldsById = [];
    for (const field of this.fields) this.#fieldsById[field.id] = field;
    return this.#fieldsById;
  }

  /** The message whose fields all have their zero value. */
  get zero(): T {
    const buildZeroMessage = (): unknown =>
      Object.fromEntries(this.fields.map((f) => [f.name, zeroValue(f)]));
    return (this.#zero ??= buildZeroMessage() as T);
  }

  /** @throws Error if `bytes` are malformed. */
  decode(bytes: Uint8Array): T {
    return this.#read(new FieldReader(bytes), null, 0) as T;
  }

  /** Encodes `message` as a gRPC frame: the prefix, followed by the protobuf bytes. */
  frame(message: Init<T>): Buffer {
    const writer = new IdAwareWriter();
    writer.raw(BLANK_PREFIX);
    const frame = this.#getOrCompileEncoder()
      .encode(message as object, writer)
      .finish() as Buffer;
    frame.writeUInt32BE(frame.length - GRPC_PREFIX_BYTES, 1);
    return frame;
  }

  /**
   * Creates a new message whose fields all have their zero value. It uses a generated function that
   * returns an object literal, because a generic copy of {@link zero} would take longer than
   * decoding a small message.
   */
  #createEmptyMessage(): unknown {
    this.#emptyMessageFactory ??= protobuf.util.codegen(["z"])(
      `return {${this.fields.map(({ name }) => `${name}:z.${name}`).join(",")}}`,
    )() as unknown as (zero: unknown) => unknown;
    return this.#emptyMessageFactory(this.zero);
  }

  /**
   * If a field occurs more than once, the last scalar or `oneof` member wins, lists are appended
   * to, and nested messages are merged.
   */
  #read(reader: FieldReader, mergeTarget: unknown, depth: number): unknown {
    if (depth > DEPTH_MAX) throw new Error("the message is nested too deeply");
    const message = (mergeTarget ?? this.#createEmptyMessage()) as Record<string, unknown>;
    let lastOneOfField: Field | null = null;
    while (reader.at < reader.end) {
      const field = reader.field(this);
      if (field === undefined) {
        reader.skip();
      } else if (field.isRepeated) {
        if (message[field.name] === NO_ITEMS) message[field.name] = [];
        Message.#readItems(reader, field, message[field.name] as unknown[], depth);
      } else {
        if (field.isInOneOf) {
          if (lastOneOfField !== null) message[lastOneOfField.name] = zeroValue(lastOneOfField);
          lastOneOfField = field;
        }
        const { name, type } = field;
        message[name] =
          typeof type === "string"
            ? readScalar(reader, type)
            : Message.#readValue(reader, type, message[name], depth);
      }
    }
    return message;
  }

  static #readItems(reader: FieldReader, field: Field, items: unknown[], depth: number): void {
    const packedEnd = reader.isPacked(field) ? reader.delimitedEnd() : null;
    if (packedEnd === null) items.push(Message.#readValue(reader, field.type, null, depth));
    else while (reader.at < packedEnd) items.push(Message.#readValue(reader, field.type, null, 0));
  }

  static #readValue(
    reader: FieldReader,
    type: ValueType,
    mergeTarget: unknown,
    depth: number,
  ): unknown {
    if (typeof type === "string") return readScalar(reader, type);
    if (!(type instanceof Message)) return reader.int32();
    const outerEnd = reader.end;
    reader.end = reader.delimitedEnd();
    const message = type.#read(reader, mergeTarget, depth + 1);
    reader.end = outerEnd;
    return message;
  }

  /**
   * Compiles the encoder as proto3, so that it omits zero values as etcd does. Go clients rely on
   * that when they test a field for nil.
   */
  #getOrCompileEncoder(): protobuf.Type {
    if (this.#compiledEncoder !== null) return this.#compiledEncoder;
    const fields = this.fields.map(({ name, id, type, isRepeated }) => [
      name,
      { id, type: protobufTypeOf(type), ...(isRepeated && { rule: "repeated" }) },
    ]);
    const descriptor = { edition: "proto3", fields: Object.fromEntries(fields) as never };
    this.#compiledEncoder = protobuf.Type.fromJSON(this.name, descriptor);
    typeRegistry.add(this.#compiledEncoder);
    for (const { type } of this.fields) if (type instanceof Message) type.#getOrCompileEncoder();
    return this.#compiledEncoder;
  }
}

function readScalar(reader: FieldReader, type: ScalarType): unknown {
  switch (type) {
    case "bytes":
      return reader.bytes();
    case "int64":
      return reader.int64();
    case "bool":
      return reader.int64() !== 0;
    case "string":
      return reader.bytes().toString();
    case "uint32":
      return reader.int32() >>> 0;
    case "leaseId":
    case "memberId":
      return reader.hexId();
    case "watchId":
      return reader.exactInt64();
  }
}

function resolveField(
  name: string,
  [id, declared, explicitJsonName]: FieldDeclaration,
  isInOneOf: boolean,
): Field {
  const jsonName =
    explicitJsonName ?? name.replaceAll(/[A-Z]/gu, (letter) => `_${letter.toLowerCase()}`);
  const resolved = typeof declared === "function" ? declared() : declared;
  const isRepeated = typeof resolved === "object" && "repeated" in resolved;
  const type = isRepeated ? resolved.repeated : resolved;
  const isDelimited = type instanceof Message || type === "bytes" || type === "string";
  const wireType = isDelimited ? WireType.delimited : WireType.varint;
  return { name, id, jsonName, type, isRepeated, isInOneOf, wireType };
}

function zeroValue({ type, isRepeated }: Field): unknown {
  if (isRepeated) return NO_ITEMS;
  if (typeof type === "string") return SCALAR_ZERO_VALUES[type];
  return type instanceof Message ? null : 0;
}

function protobufTypeOf(type: ValueType): string {
  if (type instanceof Message) return type.name;
  if (typeof type !== "string") return "int32";
  if (type === "watchId") return "sint64";
  return type === "leaseId" || type === "memberId" ? "uint64" : type;
}
