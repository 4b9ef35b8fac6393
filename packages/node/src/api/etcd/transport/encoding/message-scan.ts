/*
 * Counts the fields of an encoded protobuf message without decoding it, so that an oversized
 * request is rejected before any objects are allocated for it.
 */
import { LIMITS } from "@quorate/wire";
import { Code, EtcdError, FieldReader, Message, TxnRequest } from "@quorate/wire/etcd";
import { etcdError } from "../../errors.ts";
import { FIELDS_MAX } from "../limits.ts";

/**
 * The maximum nesting depth of protobuf messages. Each nested transaction adds two levels (an
 * operation and its request), and the innermost operation adds two more.
 */
const DEPTH_MAX: number = 2 * (LIMITS.transactionDepth.value + 1);

const TOO_MANY_OPERATIONS = etcdError(Code.invalidArgument, "too many operations in txn request");
/**
 * A transaction has three lists (`compare`, `success` and `failure`), each with up to `maxTxnOps`
 * items. This is the number of protobuf fields allowed for one item of each list together: one
 * comparison and two range requests, with all options set.
 */
const FIELDS_PER_OPERATION = 36;

/**
 * The maximum number of protobuf fields or JSON values in a request of this type. It is
 * `defaultLimit`, unless a transaction needs more to hold `maxTxnOps` operations.
 */
export function fieldLimitFor(
  type: Message<unknown>,
  defaultLimit: number,
  maxTxnOps: number,
): number {
  return type === TxnRequest
    ? Math.max(defaultLimit, FIELDS_PER_OPERATION * maxTxnOps + 3)
    : defaultLimit;
}

/** Returns the number of fields, including the fields of nested messages. @throws EtcdError */
export function countFields(
  type: Message<unknown>,
  message: Uint8Array,
  maxTxnOps: number = LIMITS.transactionOperations.value,
): number {
  const counter = new FieldCounter(message, fieldLimitFor(type, FIELDS_MAX, maxTxnOps), maxTxnOps);
  try {
    counter.scanMessage(type, 0);
  } catch (cause) {
    throw cause instanceof EtcdError
      ? cause
      : malformedRequestError((cause as Error).message, cause);
  }
  return counter.fieldCount;
}

export function malformedRequestError(why: string, cause?: unknown): EtcdError {
  return new EtcdError(Code.internal, `grpc: error unmarshalling request: ${why}`, { cause });
}

class FieldCounter {
  fieldCount = 0;
  readonly #reader: FieldReader;
  readonly #fieldsMax: number;
  readonly #maxTxnOps: number;

  constructor(bytes: Uint8Array, fieldsMax: number, maxTxnOps: number) {
    this.#fieldsMax = fieldsMax;
    this.#maxTxnOps = maxTxnOps;
    this.#reader = new FieldReader(bytes);
  }

  scanMessage(type: Message<unknown>, depth: number): void {
    if (depth > DEPTH_MAX) throw TOO_MANY_OPERATIONS;
    const reader = this.#reader;
    const { end } = reader;
    // Counts the items of repeated fields. A transaction has three lists of at most `maxTxnOps`
    // items each.
    let repeatedItemCount = 0;
    while (reader.at < end) {
      const field = reader.field(type);
      this.#countAndCheckLimit(1);
      if (field?.isRepeated === true) repeatedItemCount += 1;
      if (type === TxnRequest && repeatedItemCount > 3 * this.#maxTxnOps) throw TOO_MANY_OPERATIONS;
      if (field?.type instanceof Message) {
        reader.end = reader.delimitedEnd();
        this.scanMessage(field.type, depth + 1);
        reader.end = end;
      } else if (field !== undefined && reader.isPacked(field)) {
        for (const packedEnd = reader.delimitedEnd(); reader.at < packedEnd; reader.int32()) {
          this.#countAndCheckLimit(1);
        }
      } else {
        this.#countAndCheckLimit(reader.skip(this.#fieldsMax));
      }
    }
  }

  #countAndCheckLimit(fields: number): void {
    this.fieldCount += fields;
    if (this.fieldCount <= this.#fieldsMax) return;
    const message = `quorate: a request can have at most ${this.#fieldsMax} fields, counting those of nested messages: split it`;
    throw new EtcdError(Code.invalidArgument, message);
  }
}
