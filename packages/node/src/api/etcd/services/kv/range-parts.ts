import type { KeyRecord, RangeReply, RangeSelection, SortTarget } from "@quorate/wire";
import { unpackRecords } from "@quorate/wire";

/** What a record takes in memory besides its key and value, until the reply is encoded. */
const RECORD_OVERHEAD_BYTES = 256;
/** Records that are merged in one event loop iteration. */
const MERGE_STEP = 8192;
const NO_VALUE = new Uint8Array(0);

type Order = (a: KeyRecord, b: KeyRecord) => number;

const ORDERS: Readonly<Record<SortTarget, Order>> = {
  key: (a, b) => Buffer.compare(a.key, b.key),
  version: (a, b) => a.version - b.version,
  create: (a, b) => a.createRevision - b.createRevision,
  mod: (a, b) => a.modRevision - b.modRevision,
  value: (a, b) => Buffer.compare(a.value, b.value),
};

/** Assembles etcd's one reply to a range from the store's parts. */
export class RangeParts {
  /** The selection for the next part. Null once the range is complete. */
  wanted: RangeSelection | null;
  count = 0;
  /** The memory of the records that it holds. */
  heldBytes = 0;
  readonly #selection: RangeSelection;
  /** One more than the limit, to learn whether there are more. */
  readonly #max: number;
  /** Without a sort order or a filter, etcd takes the first keys, and sorts only those. */
  readonly #takesFirstKeys: boolean;
  /** Null if the parts arrive in the order of the reply. */
  readonly #order: Order | null;
  readonly #pause: () => Promise<void>;
  /** Each is sorted. With an order, each is also less than half as long as the one before. */
  readonly #runs: KeyRecord[][] = [];
  #taken = 0;

  /** @param pause Lets the event loop run. */
  constructor(selection: RangeSelection, pause: () => Promise<void>) {
    const { limit, sortTarget, sortOrder, keysOnly } = selection;
    const byTarget = ORDERS[sortTarget];
    this.#selection = selection;
    this.#pause = pause;
    this.#max = limit === 0 ? Infinity : Math.min(limit + 1, Number.MAX_SAFE_INTEGER);
    this.#takesFirstKeys = sortTarget === "key" || (sortOrder === "none" && !hasFilter(selection));
    if (sortTarget === "key") this.#order = null;
    else this.#order = sortOrder === "descend" ? (a, b) => byTarget(b, a) : byTarget;
    this.wanted = {
      ...selection,
      limit: limit === 0 ? 0 : this.#max,
      sortTarget: this.#takesFirstKeys ? "key" : sortTarget,
      sortOrder: sortOrder === "none" ? "ascend" : sortOrder,
      keysOnly: keysOnly && sortTarget !== "value",
    };
  }

  /** Adds the reply to {@link wanted}. Every part is read at the revision of the first. */
  async add(part: RangeReply, wanted: RangeSelection): Promise<void> {
    const records = part.packed === undefined ? [...part.kvs] : unpackRecords(part.packed);
    this.count += part.count;
    this.#taken += records.length;
    this.heldBytes += bytesOf(records);
    if (this.#order !== null && this.#takesFirstKeys) records.sort(this.#order);
    if (records.length > 0) this.#runs.push(records);
    if (this.#order !== null) await this.#mergeRuns(this.#order, part.rest === null);
    const missing = this.#takesFirstKeys ? this.#max - this.#taken : this.#max;
    this.wanted =
      part.rest === null
        ? null
        : {
            ...wanted,
            ...part.rest,
            revision: wanted.revision === 0 ? part.revision : wanted.revision,
            limit: missing === Infinity ? 0 : missing,
            countOnly: wanted.countOnly || missing === 0,
          };
  }

  result(): { readonly kvs: readonly KeyRecord[]; readonly more: boolean } {
    const { limit, keysOnly, sortTarget } = this.#selection;
    const kvs = ([] as KeyRecord[]).concat(...this.#runs);
    const more = limit > 0 && kvs.length > limit;
    if (more) kvs.length = limit;
    if (!keysOnly || sortTarget !== "value") return { kvs, more };
    return { kvs: kvs.map((record) => ({ ...record, value: NO_VALUE })), more };
  }

  /** A merge sort, because sorting a large range at once would stall the node. */
  async #mergeRuns(order: Order, isLast: boolean): Promise<void> {
    for (;;) {
      const [older, newer] = this.#runs.slice(-2);
      if (older === undefined || newer === undefined) return;
      if (!isLast && older.length > 2 * newer.length) return;
      const merged = await this.#merge(older, newer, order);
      this.heldBytes -= bytesOf(merged.splice(this.#max));
      this.#runs.splice(-2, 2, merged);
    }
  }

  /** Ties stay in key order. */
  async #merge(older: KeyRecord[], newer: KeyRecord[], order: Order): Promise<KeyRecord[]> {
    const merged: KeyRecord[] = [];
    let [i, j] = [0, 0];
    for (;;) {
      const [a, b] = [older[i], newer[j]];
      if (a === undefined || b === undefined) return merged.concat(older.slice(i), newer.slice(j));
      const isOlderFirst = order(a, b) <= 0;
      if (isOlderFirst) i += 1;
      else j += 1;
      if (merged.push(isOlderFirst ? a : b) % MERGE_STEP === 0) await this.#pause();
    }
  }
}

function bytesOf(records: readonly KeyRecord[]): number {
  let bytes = records.length * RECORD_OVERHEAD_BYTES;
  for (const { key, value } of records) bytes += key.length + value.length;
  return bytes;
}

function hasFilter(selection: RangeSelection): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = selection;
  return minModRevision + maxModRevision + minCreateRevision + maxCreateRevision > 0;
}
