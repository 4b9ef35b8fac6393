import type { ReadConsistency } from "@quorate/wire";
import type {
  Keys,
  ListResult,
  QuorateClient,
  SelectOptions,
  StoredRecord,
} from "@quorate/client/lib";

import type { CommandContext } from "../input/context.ts";
import { jsonCount, jsonDocumentChunks } from "../output/json.ts";
import { recordFields } from "./record-json.ts";
import { RecordText } from "./record-text.ts";
import { requestKeys } from "../target/request.ts";
import { orderedRange, PAGE_KEYS } from "./ordered-range.ts";

/** How stale a read may be. */
export interface Freshness {
  readonly consistency: ReadConsistency;
  readonly maxStalenessMs?: number;
}

/** How a range is read and shown. */
interface RangeReading {
  readonly selection: SelectOptions;
  readonly freshness: Freshness;
  readonly valueOnly: boolean;
}

type Records = AsyncIterable<StoredRecord> | Iterable<StoredRecord>;

/** Prints keys as etcdctl does: the key on one line, its value on the next. */
export async function getRange(
  context: CommandContext,
  keys: Keys,
  reading: RangeReading,
): Promise<void> {
  const { printer } = context;
  const options = { ...reading.selection, ...reading.freshness };
  const { keysOnly = false, countOnly = false } = options;
  await requestKeys(context, { isWrite: false }, async (client) => {
    if (printer.format === "json") {
      const { revision, count, more, kvs, ageMs } = await readCounted(client, keys, options);
      const fields = { revision: jsonCount(revision), count, more, kvs: [], ageMs };
      const chunks = jsonDocumentChunks("RangeResult", fields, {
        name: "kvs",
        items: kvs,
        toJson: (record) => recordFields(record, { keysOnly }),
      });
      for await (const chunk of chunks) await printer.flow(chunk);
    } else if (countOnly) printer.bytes(`${(await client.list(keys, options)).count}\n`);
    else {
      const text = new RecordText(printer);
      for await (const { key, value } of await read(client, keys, options)) {
        if (!reading.valueOnly) await text.key(key);
        // With `keysOnly`, values may still have been read for sorting.
        await (keysOnly ? text.line("") : text.value(value));
      }
      await text.end();
    }
  });
}

/** For a count or a small limit, the node selects much faster than reading the whole range here. */
function isSmallResult({ limit = 0, countOnly = false }: SelectOptions): boolean {
  return countOnly || (limit > 0 && limit <= PAGE_KEYS);
}

async function read(
  client: QuorateClient,
  keys: Keys,
  options: SelectOptions & Freshness,
): Promise<Records> {
  const isAscending = options.sortBy === "key" && options.order !== "descend";
  if (isAscending || !isSmallResult(options)) return orderedRange(client, keys, options);
  return (await client.list(keys, options)).kvs;
}

/** Counts first, and then reads the records at the revision of that count. */
async function readCounted(
  client: QuorateClient,
  keys: Keys,
  options: SelectOptions & Freshness,
): Promise<Omit<ListResult, "kvs"> & { readonly kvs: Records }> {
  if (isSmallResult(options)) return client.list(keys, options);
  const { limit = 0, revision: asked = 0 } = options;
  const counted = await client.list(keys, { ...options, countOnly: true });
  if (counted.count === 0) return counted;
  const revision = asked === 0 ? counted.revision : asked;
  const kvs = orderedRange(client, keys, { ...options, revision });
  return { ...counted, more: limit > 0 && counted.count > limit, kvs };
}
