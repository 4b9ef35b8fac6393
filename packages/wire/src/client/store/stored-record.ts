import type { KeyValue } from "../../protocol/client-messages.ts";
import type { KeyRecord, LeaseId } from "../../protocol/store.ts";
import { invalidArgument } from "../invalid-argument.ts";
import { printable } from "../printable.ts";

/** A key's value and revisions, with methods to decode the value. */
export interface StoredValue extends KeyValue {
  /** The value as UTF-8. */
  text(): string;
  /**
   * Parses the value as JSON, ignoring a leading byte-order mark.
   *
   * @throws SyntaxError if the value is not valid JSON.
   */
  json(): unknown;
}

/** A key with its current or a previous value. */
export interface StoredRecord extends StoredValue, KeyRecord {
  /** The key as UTF-8. */
  keyText(): string;
}

/** Copies its bytes, so that the receive buffer can be freed. */
class OwnRecord implements StoredRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: LeaseId | null;

  constructor(record: KeyRecord) {
    this.key = new Uint8Array(record.key);
    this.value = new Uint8Array(record.value);
    this.createRevision = record.createRevision;
    this.modRevision = record.modRevision;
    this.version = record.version;
    this.lease = record.lease;
  }

  keyText(): string {
    return utf8(this.key);
  }

  text(): string {
    return utf8(this.value);
  }

  json(): unknown {
    const text = this.text();
    return JSON.parse(text.startsWith("\u{FEFF}") ? text.slice(1) : text);
  }
}

printable(OwnRecord.prototype);

const [TEXT_READER, JSON_READER] = (["text", "json"] as const).map((name): PropertyDescriptor => ({
  value: OwnRecord.prototype[name],
})) as [PropertyDescriptor, PropertyDescriptor];

/** Wraps a record for the application. */
export function storedRecord(record: KeyRecord): StoredRecord {
  return new OwnRecord(record);
}

/**
 * The value of a Get. Its methods are not enumerable, because programs written for 0.1 compare and
 * copy it as a plain object.
 */
export function storedValue(found: KeyValue): StoredValue {
  const { createRevision, modRevision, version } = found;
  const own = { value: new Uint8Array(found.value), createRevision, modRevision, version };
  // Separate `defineProperty` calls take half the time of one `defineProperties`.
  Object.defineProperty(own, "text", TEXT_READER);
  Object.defineProperty(own, "json", JSON_READER);
  return printable(own) as unknown as StoredValue;
}

/**
 * Serializes `value` as JSON for a put: `client.put("config", json({ port: 8080 }))`.
 *
 * @throws RequestError `invalid` if `value` cannot be serialized.
 */
export function json(value: unknown): string {
  let text: string | undefined;
  try {
    text = JSON.stringify(value);
  } catch {
    // A bigint, or an object that contains itself.
  }
  if (text === undefined) throw invalidArgument("value", value, "a JSON-serializable value");
  return text;
}

function utf8({ buffer, byteOffset, byteLength }: Uint8Array): string {
  return Buffer.from(buffer, byteOffset, byteLength).toString("utf8");
}
