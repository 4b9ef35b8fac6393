import type {
  Keys,
  QuorateClient,
  RangeOptions,
  SelectOptions,
  StoredRecord,
} from "@quorate/client/lib";

/** Number of records that are held in memory at a time to reverse their order. */
export const KEYS_PER_PAGE = 500;

type Compare = (a: StoredRecord, b: StoredRecord) => number;

const COMPARATORS: Readonly<Record<"version" | "create" | "mod" | "value", Compare>> = {
  version: (a, b) => a.version - b.version,
  create: (a, b) => a.createRevision - b.createRevision,
  mod: (a, b) => a.modRevision - b.modRevision,
  value: (a, b) => Buffer.compare(a.value, b.value),
};

/** Streams a range in the requested order, at one revision. The timeout applies to each page. */
export function orderedRange(
  client: QuorateClient,
  keys: Keys,
  { order, sortBy = "key", countOnly: _countOnly, ...options }: SelectOptions & RangeOptions,
): AsyncIterable<StoredRecord> {
  if (sortBy === "key") {
    return order === "descend" ? descending(client, keys, options) : client.range(keys, options);
  }
  const sign = order === "descend" ? -1 : 1;
  const keysOnly = options.keysOnly === true && sortBy !== "value";
  const unsortedRecords = client.range(keys, { ...options, limit: 0, keysOnly });
  return sorted(unsortedRecords, (a, b) => sign * COMPARATORS[sortBy](a, b), options);
}

/**
 * Streams a range in descending key order. The server can only stream in ascending order. So a
 * first pass records where each page starts, and the pages are then read last to first.
 */
async function* descending(
  client: QuorateClient,
  keys: Keys,
  { limit = 0, ...options }: RangeOptions,
): AsyncGenerator<StoredRecord> {
  const keyScan = client.range(keys, { ...options, keysOnly: true });
  const pageStartKeys: Uint8Array[] = [];
  let count = 0;
  for await (const { key } of keyScan) {
    if (count % KEYS_PER_PAGE === 0) pageStartKeys.push(new Uint8Array(key));
    count += 1;
  }
  let remaining = limit === 0 ? count : limit;
  for (
    let from = pageStartKeys.pop();
    from !== undefined && remaining > 0;
    from = pageStartKeys.pop()
  ) {
    const size = Math.min(KEYS_PER_PAGE, count - pageStartKeys.length * KEYS_PER_PAGE);
    const page = client.range({ from }, { ...options, revision: keyScan.revision, limit: size });
    const records: StoredRecord[] = [];
    for await (const record of page) records.push(record);
    yield* records.reverse().slice(0, remaining);
    remaining -= size;
  }
}

/**
 * A stable sort that holds up to twice the limit in memory, or all records if there is no limit.
 */
async function* sorted(
  records: AsyncIterable<StoredRecord>,
  compare: Compare,
  { limit = 0 }: RangeOptions,
): AsyncGenerator<StoredRecord> {
  const maxRecords = limit === 0 ? Infinity : limit;
  let candidates: StoredRecord[] = [];
  for await (const record of records) {
    candidates.push(record);
    if (candidates.length >= 2 * maxRecords) {
      candidates = candidates.sort(compare).slice(0, maxRecords);
    }
  }
  yield* candidates.sort(compare).slice(0, maxRecords);
}
