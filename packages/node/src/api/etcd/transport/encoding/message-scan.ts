/* Counts what a protobuf message would decode to, without allocating any of it. */
import { LIMITS } from "@quorate/wire";
import type { Field } from "@quorate/wire/etcd";
import { Code, EtcdError, Message, TxnRequest } from "@quorate/wire/etcd";
import { etcdError } from "../../errors.ts";
import { FIELDS_MAX } from "../limits.ts";

const WIRE_TYPE = { varint: 0, fixed64: 1, delimited: 2, fixed32: 5 } as const;

/** Each transaction is a message in an operation, and so is the innermost request. */
const DEPTH_MAX: number = 2 * (LIMITS.transactionDepth.value + 1);

const TOO_MANY_OPERATIONS = etcdError(Code.invalidArgument, "too many operations in txn request");
const TOO_MANY_FIELDS = new EtcdError(
  Code.invalidArgument,
  `quorate: a request can have at most ${FIELDS_MAX} fields, counting those of nested messages: split it`,
);

const fieldsById = new Map<Message<unknown>, readonly (Field | undefined)[]>();

/** Returns the number of fields, with those of nested messages. @throws EtcdError */
export function countFields(type: Message<unknown>, message: Uint8Array): number {
  const scan = new Scan(message);
  scan.message(type, message.length, 0);
  return scan.fields;
}

export function malformed(why: string, cause?: unknown): EtcdError {
  return new EtcdError(Code.internal, `grpc: error unmarshalling request: ${why}`, { cause });
}

class Scan {
  fields = 0;
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  message(type: Message<unknown>, end: number, depth: number): void {
    if (depth > DEPTH_MAX) throw TOO_MANY_OPERATIONS;
    const fields = fieldsOf(type);
    // A transaction is three lists, and no other request has one as long as those together.
    let items = 0;
    while (this.#at < end) {
      const tag = this.#varint(end, 5);
      const field = fields[tag >>> 3];
      this.#count(1);
      if (field?.isRepeated === true) items += 1;
      if (type === TxnRequest && items > 3 * LIMITS.transactionOperations.value) {
        throw TOO_MANY_OPERATIONS;
      }
      this.#value(tag & 7, field, end, depth);
    }
    if (this.#at > end) throw malformed("unexpected EOF");
  }

  #value(wireType: number, field: Field | undefined, end: number, depth: number): void {
    if (wireType === WIRE_TYPE.varint) this.#varint(end, 10);
    else if (wireType === WIRE_TYPE.fixed64) this.#at += 8;
    else if (wireType === WIRE_TYPE.fixed32) this.#at += 4;
    else if (wireType === WIRE_TYPE.delimited) this.#delimited(field, end, depth);
    else throw malformed(`illegal wire type ${wireType}`);
  }

  #delimited(field: Field | undefined, outerEnd: number, depth: number): void {
    const length = this.#varint(outerEnd, 5);
    const end = this.#at + length;
    if (end > outerEnd) throw malformed("unexpected EOF");
    if (field?.type instanceof Message) this.message(field.type, end, depth + 1);
    // Each byte of a packed list may be a number.
    else if (field?.isRepeated === true && typeof field.type !== "string") this.#count(length);
    this.#at = end;
  }

  #count(fields: number): void {
    this.fields += fields;
    if (this.fields > FIELDS_MAX) throw TOO_MANY_FIELDS;
  }

  #varint(end: number, maxBytes: number): number {
    const last = Math.min(end, this.#at + maxBytes);
    for (let value = 0, scale = 1; this.#at < last; scale *= 128) {
      const byte = this.#bytes[this.#at++] ?? 0;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
    throw malformed(last === end ? "unexpected EOF" : "integer overflow");
  }
}

function fieldsOf(type: Message<unknown>): readonly (Field | undefined)[] {
  const known = fieldsById.get(type);
  if (known !== undefined) return known;
  const fields: (Field | undefined)[] = [];
  for (const field of type.fields) fields[field.id] = field;
  fieldsById.set(type, fields);
  return fields;
}
