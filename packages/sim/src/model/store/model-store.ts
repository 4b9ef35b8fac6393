import { countWhile, type KeyRange, type LeaseId, type LogIndex } from "@quorate/wire";

/** A string with one character per byte, so that string comparison matches byte order. */
export type ByteText = string;

/**
 * One version of a key. A deletion is a tombstone record, in which every field except `key` and
 * `modRevision` is 0, null or empty.
 */
export interface ModelRecord {
  readonly key: ByteText;
  readonly value: ByteText;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: LeaseId | null;
}

/** A change to a key, with the index of the log entry that made the change. */
export interface ModelChange {
  readonly index: LogIndex;
  readonly record: ModelRecord;
  /** The wall-clock time of that entry, if the store records it. */
  readonly timeMs: number | null;
  /** Only for a delete, if the key's expiry time or its lease ran out. */
  readonly reason?: "expired";
}

export function toByteText(bytes: Uint8Array): ByteText {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString("latin1");
}

/** A minimal multi-version store: a list of every change to every key. It is never compacted. */
export class ModelStore {
  /** The revision of the newest change, including a transaction in progress. */
  revision = 0;
  /** The wall-clock time of the entry that is being applied. */
  timeMs: number | null = null;
  readonly changes: ModelChange[] = [];
  readonly #versionsByKey = new Map<ByteText, ModelRecord[]>();

  /** The record of `key` at `revision`; null if the key did not exist. */
  find(key: ByteText, revision: number = this.revision): ModelRecord | null {
    const records = this.#versionsByKey.get(key) ?? [];
    const found = records[countWhile(records, ({ modRevision }) => modRevision <= revision) - 1];
    return found === undefined || found.version === 0 ? null : found;
  }

  /** Sorted by key. */
  findAll(range: KeyRange, revision: number = this.revision): ModelRecord[] {
    const key = toByteText(range.key);
    if (range.rangeEnd.length === 0) {
      const found = this.find(key, revision);
      return found === null ? [] : [found];
    }
    return [...this.#versionsByKey.keys()]
      .filter((candidateKey) => isKeyInRange(range, candidateKey))
      .toSorted((a, b) => (a < b ? -1 : 1))
      .flatMap((candidateKey) => this.find(candidateKey, revision) ?? []);
  }

  /** The changes from `revision` on. */
  changesFrom(revision: number): readonly ModelChange[] {
    const { changes } = this;
    return changes.slice(countWhile(changes, ({ record }) => record.modRevision < revision));
  }

  /** Sets `key` at `revision`, which is the revision being created. */
  put(
    index: LogIndex,
    revision: number,
    { key, value, lease }: Pick<ModelRecord, "key" | "value" | "lease">,
  ): void {
    const before = this.find(key, revision);
    const createRevision = before?.createRevision ?? revision;
    const version = (before?.version ?? 0) + 1;
    this.#add(index, { key, value, createRevision, modRevision: revision, version, lease });
  }

  delete(index: LogIndex, revision: number, key: ByteText, isExpiry = false): void {
    const tombstone = { value: "", createRevision: 0, version: 0, lease: null };
    this.#add(index, { key, modRevision: revision, ...tombstone }, isExpiry);
  }

  #add(index: LogIndex, record: ModelRecord, isExpiry = false): void {
    this.revision = record.modRevision;
    this.changes.push({
      index,
      record,
      timeMs: this.timeMs,
      ...(isExpiry && { reason: "expired" }),
    });
    this.#versionsByKey.getOrInsert(record.key, []).push(record);
  }
}

/** Whether `candidateKey` is in an etcd-style range: see `KeyRange`. */
export function isKeyInRange({ key, rangeEnd }: KeyRange, candidateKey: ByteText): boolean {
  const end = toByteText(rangeEnd);
  if (end === "") return candidateKey === toByteText(key);
  return candidateKey >= toByteText(key) && (end === "\0" || candidateKey < end);
}
