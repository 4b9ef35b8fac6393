import type { QuorateClient } from "@quorate/client/lib";
import { counted, textOfBytes, visibleText } from "@quorate/wire/text";

import { valueDiff } from "../keys/value-diff.ts";
import { jsonBytes, type JsonValue } from "../output/json.ts";
import type { Printer } from "../output/printer.ts";
import { BATCH_MAX_BYTES, BATCH_MAX_KEYS, type ImportOutcome } from "./key-writer.ts";
import { reportGrowth } from "./import-growth.ts";
import { ImportExpiry, leaseOfLine, type LineEffect } from "./import-expiry.ts";
import { type CompareOptions, type PendingWrite, planBatch } from "./pending-writes.ts";
import type { KeyWithLineNumber } from "./read-keys.ts";

/** What a line would do. `expired`: its time has passed, and it deletes nothing. */
interface PlannedLine {
  readonly action: "create" | "change" | "delete" | "leave" | "expired";
  /** The value that it replaces, if there is one and it is wanted. */
  readonly before: Uint8Array | null;
  /** The size of the value that it replaces. */
  readonly beforeBytes?: number;
}

/** The maximum number of keys listed in a dry run's JSON output. The totals still count every key. */
const PLAN_KEYS_MAX = 10_000;
/** With `--diff`, the list also ends once its values have this size. */
const PLAN_VALUES_MAX_BYTES = 16 * 1024 * 1024;
/**
 * Planned writes are remembered up to this size, in case their key has another line. Beyond it, such
 * a line is compared with the store.
 */
const REMEMBERED_MAX_BYTES = 64 * 1024 * 1024;
const REMEMBERED_LINE_OVERHEAD_BYTES = 400;

/** Prints what an import would do with each of its keys. */
export async function printPlan(
  printer: Printer,
  client: QuorateClient,
  input: AsyncIterable<KeyWithLineNumber>,
  options: CompareOptions,
): Promise<ImportOutcome> {
  const counts = { create: 0, change: 0, delete: 0, leave: 0, expired: 0 };
  const keys: JsonValue[] = [];
  let listedBytes = 0;
  let payloadBytes = 0;
  for await (const [line, plan] of planImport(client, input, options)) {
    const { action, before } = plan;
    counts[action] += 1;
    payloadBytes += addedBytesOf(line, plan);
    if (action === "expired") continue;
    const { key } = line;
    const value = action === "delete" ? null : line.value;
    printer.line(`${action.padEnd(7)}${visibleText(textOfBytes(key))}`);
    const showsDiff = options.diff && action !== "leave";
    if (printer.format !== "json") {
      if (showsDiff) printer.line(valueDiff(printer, before, value).join("\n"));
    } else if (keys.length < PLAN_KEYS_MAX && listedBytes < PLAN_VALUES_MAX_BYTES) {
      const values = showsDiff ? { value: jsonValue(value), prevValue: jsonValue(before) } : {};
      keys.push({ key: jsonBytes(key), action, ...values });
      if (showsDiff) listedBytes += sizeOf(value) + sizeOf(before);
    }
  }
  const { create, change, delete: deleted, leave, expired: expiredCount } = counts;
  const deletes = deleted === 0 ? "" : `, delete ${deleted}`;
  const actions = `create ${counted(create, "key")}, change ${change}${deletes} and leave ${leave}`;
  const more = create + change + deleted + leave > keys.length;
  const fields = { created: create, changed: change, deleted, unchanged: leave, keys, more };
  const added = { payloadBytes, keyCount: create - deleted };
  const growth = await reportGrowth(client, added, create + change > 0);
  if (growth.warning !== null) printer.note(growth.warning);
  const summary = `would ${actions}; nothing was written (--dry-run)`;
  return { summary, kind: "ImportPlan", fields: { ...fields, ...growth.fields }, expiredCount };
}

function addedBytesOf({ key, value }: KeyWithLineNumber, plan: PlannedLine): number {
  const { action, before, beforeBytes = sizeOf(before) } = plan;
  if (action === "create") return key.length + value.length;
  if (action === "change") return value.length - beforeBytes;
  return action === "delete" ? -key.length - beforeBytes : 0;
}

function jsonValue(value: Uint8Array | null): JsonValue {
  return value === null ? null : jsonBytes(value);
}

function sizeOf(value: Uint8Array | null): number {
  return value?.length ?? 0;
}

/** What an import would do with each of `keys`, in their order. It only reads the store. */
async function* planImport(
  client: QuorateClient,
  keys: AsyncIterable<KeyWithLineNumber>,
  options: CompareOptions,
): AsyncGenerator<[KeyWithLineNumber, PlannedLine]> {
  const expiry = new ImportExpiry(client, options);
  /** The line that each key would have by now, or null if it would be deleted. */
  const written = new Map<string, KeyWithLineNumber | null>();
  let rememberedBytes = 0;
  for await (const batch of batchesOf(keys)) {
    const { pending, expired } = await planBatch(client, batch, expiry, options);
    const plans = new Map(pending.map((write) => [write.key, planOfWrite(write)]));
    for (const line of expired) plans.set(line, { action: "expired", before: null });
    for (const line of batch) {
      const name = line.key.toString("latin1");
      const earlier = written.get(name);
      const plan =
        earlier === undefined
          ? (plans.get(line) ?? { action: "leave", before: null })
          : planAfter(earlier, line, await expiry.effectOf(line), options);
      yield [line, plan];
      if (plan.action === "leave" || plan.action === "expired") continue;
      rememberedBytes += REMEMBERED_LINE_OVERHEAD_BYTES + 2 * name.length + line.value.length;
      if (rememberedBytes > REMEMBERED_MAX_BYTES) written.delete(name);
      else written.set(name, plan.action === "delete" ? null : line);
    }
  }
}

function planOfWrite({ stored, isDelete = false }: PendingWrite): PlannedLine {
  if (stored === undefined) return { action: "create", before: null };
  return {
    action: isDelete ? "delete" : "change",
    before: stored.value,
    beforeBytes: stored.valueBytes,
  };
}

/** What `line` does once an earlier line has put its key, or deleted it (null). */
function planAfter(
  earlier: KeyWithLineNumber | null,
  line: KeyWithLineNumber,
  effect: LineEffect,
  { ifAbsent }: CompareOptions,
): PlannedLine {
  if (earlier === null) return { action: effect === "put" ? "create" : "expired", before: null };
  const before = earlier.value;
  if (effect !== "put") return { action: effect === "delete" ? "delete" : "expired", before };
  const isSame = before.equals(line.value) && leaseOfLine(earlier) === leaseOfLine(line);
  return { action: ifAbsent || isSame ? "leave" : "change", before };
}

/** No batch has a key twice. */
async function* batchesOf(
  keys: AsyncIterable<KeyWithLineNumber>,
): AsyncGenerator<KeyWithLineNumber[]> {
  const batch = new Map<string, KeyWithLineNumber>();
  let bytes = 0;
  for await (const key of keys) {
    const name = key.key.toString("latin1");
    if (batch.has(name) || batch.size === BATCH_MAX_KEYS || bytes >= BATCH_MAX_BYTES) {
      yield [...batch.values()];
      batch.clear();
      bytes = 0;
    }
    batch.set(name, key);
    bytes += key.key.length + key.value.length;
  }
  yield [...batch.values()];
}
