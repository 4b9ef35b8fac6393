import type { KeyRange, LeaseId, LogIndex } from "@quorate/wire";

/** Text with one character for each byte: it has their order, and compares by itself. */
export type ByteText = string;

/** What a key holds, or held. Of a deleted key only `key` and `modRevision` are not 0, null or empty. */
export interface ModelRecord {
  readonly key: ByteText;
  readonly value: ByteText;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease: LeaseId | null;
}

/** A change of a key, and the entry of the log that made it. */
export interface ModelChange {
  readonly index: LogIndex;
  readonly record: ModelRecord;
}

export function textOf(bytes: Uint8Array): ByteText {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString("latin1");
}

/** All changes of all keys, in the plainest form. It forgets nothing. */
export class ModelStore {
  /** Of the newest change; a change under way counts. */
  revision = 0;
  readonly changes: ModelChange[] = [];
  readonly #ofKeys = new Map<ByteText, ModelRecord[]>();

  /** What `key` held when `revision` was complete; null: there was no such key. */
  find(key: ByteText, revision: number = this.revision): ModelRecord | null {
    const records = this.#ofKeys.get(key) ?? [];
    const found = records.findLast(({ modRevision }) => modRevision <= revision);
    return found === undefined || found.version === 0 ? null : found;
  }

  /** In the order of the keys. */
  findAll(range: KeyRange, revision: number = this.revision): ModelRecord[] {
    const key = textOf(range.key);
    if (range.rangeEnd.length === 0) {
      const found = this.find(key, revision);
      return found === null ? [] : [found];
    }
    return [...this.#ofKeys.keys()]
      .filter((one) => isIn(range, one))
      .toSorted((a, b) => (a < b ? -1 : 1))
      .flatMap((one) => this.find(one, revision) ?? []);
  }

  /** The changes from `revision` on. */
  changesFrom(revision: number): readonly ModelChange[] {
    let low = 0;
    let high = this.changes.length;
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      if ((this.changes[middle]?.record.modRevision ?? 0) < revision) low = middle + 1;
      else high = middle;
    }
    return this.changes.slice(low);
  }

  /** Sets `key` as a part of the next revision, `revision`. */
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

  delete(index: LogIndex, revision: number, key: ByteText): void {
    const gone = { value: "", createRevision: 0, version: 0, lease: null };
    this.#add(index, { key, modRevision: revision, ...gone });
  }

  #add(index: LogIndex, record: ModelRecord): void {
    this.revision = record.modRevision;
    this.changes.push({ index, record });
    const records = this.#ofKeys.get(record.key);
    if (records === undefined) this.#ofKeys.set(record.key, [record]);
    else records.push(record);
  }
}

/** Whether `key` is in a range of etcd: see `KeyRange`. */
export function isIn({ key, rangeEnd }: KeyRange, one: ByteText): boolean {
  const end = textOf(rangeEnd);
  if (end === "") return one === textOf(key);
  return one >= textOf(key) && (end === "\0" || one < end);
}
