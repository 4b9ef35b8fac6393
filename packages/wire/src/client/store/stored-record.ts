import type { KeyValue } from "../../protocol/client-messages.ts";
import type { KeyRecord, LeaseId } from "../../protocol/store.ts";
import { invalidArgument } from "../invalid-argument.ts";

/** What a key holds, with ways to read it. */
export interface StoredValue extends KeyValue {
  /** The value as UTF-8. */
  text(): string;
  /**
   * What the value says as JSON. A byte-order mark before it is passed over.
   *
   * @throws SyntaxError where it is no JSON.
   */
  json(): unknown;
}

/** A key and what it holds, or held. */
export interface StoredRecord extends StoredValue, KeyRecord {
  /** The key as UTF-8. */
  keyText(): string;
}

/** A record of which all bytes are its own: what came with it is free. */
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

const [TEXT_READER, JSON_READER] = (["text", "json"] as const).map((name): PropertyDescriptor => ({
  value: OwnRecord.prototype[name],
})) as [PropertyDescriptor, PropertyDescriptor];

/** The record, as an application is given it. */
export function storedRecord(record: KeyRecord): StoredRecord {
  return new OwnRecord(record);
}

/**
 * The value of a Get. Its readers do not show: programs of the first release compare and copy it as
 * the plain object that it was.
 */
export function storedValue(found: KeyValue): StoredValue {
  const { createRevision, modRevision, version } = found;
  const own = { value: new Uint8Array(found.value), createRevision, modRevision, version };
  // One by one they take half the time that they take together.
  Object.defineProperty(own, "text", TEXT_READER);
  return Object.defineProperty(own, "json", JSON_READER) as unknown as StoredValue;
}

/**
 * The text of `value` as JSON, to be put: `client.put("config", json({ port: 8080 }))`.
 *
 * @throws RequestError `invalid` where JSON has no words for it.
 */
export function json(value: unknown): string {
  let text: string | undefined;
  try {
    text = JSON.stringify(value);
  } catch {
    // A bigint, or an object that contains itself.
  }
  if (text === undefined) throw invalidArgument("value", value, "something that JSON can say");
  return text;
}

function utf8({ buffer, byteOffset, byteLength }: Uint8Array): string {
  return Buffer.from(buffer, byteOffset, byteLength).toString("utf8");
}
