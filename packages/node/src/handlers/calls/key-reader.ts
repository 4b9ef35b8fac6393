import { isUtf8 } from "node:buffer";
import {
  describeJsonLoss,
  describeNumberLoss,
  KEY_MAX_BYTES,
  LIMITS,
  type StateMachineCode,
  type StoredDigits,
} from "@quorate/wire";
import { errorText } from "@quorate/wire/text";
import {
  bytesOf,
  byteStringOf,
  checkKey,
  endOfPrefix,
  quoteKey,
  textOf,
} from "../../kv/machine/byte-strings.ts";
import type { CallTransaction } from "../object-state/call-transaction.ts";
import type { KeyView, RangeBounds } from "./key-view.ts";
import type { KeyWrites } from "../../kv/machine/key-writes.ts";

const RANGE_OPTIONS = new Set(["prefix", "from", "to", "order"]);

export interface ReadingBatch {
  readonly view: KeyView;
  /** Byte strings. */
  readonly prefixes: readonly string[];
  readonly code: StateMachineCode;
  /** The time on the clock of the expiry times that commands write. */
  readonly ttlStartMs: number;
}

/** Null for a query. */
type Writer = { readonly writes: KeyWrites | null; readonly digits: StoredDigits } | null;

/** One call's `get`, `range` and `expiresInMs`. They need no `this`, so a handler may destructure them. */
export class KeyReader {
  #keyCount = 0;
  #sizeBytes = 0;
  readonly #batch: ReadingBatch;
  readonly #transaction: CallTransaction;
  readonly #writer: Writer;

  constructor(batch: ReadingBatch, transaction: CallTransaction, writer: Writer) {
    this.#batch = batch;
    this.#transaction = transaction;
    this.#writer = writer;
  }

  readonly get = (given: unknown, schema?: unknown): unknown => {
    const key = checkKey(byteStringOf(given), this.#batch.prefixes);
    this.#count(1, key.length);
    const own = this.#writer?.writes?.values?.get(key);
    const value = own === undefined ? this.#batch.view.get(key) : own;
    if (value === null) return undefined;
    this.#count(0, value.length);
    return this.#decode(key, value, schema);
  };

  readonly expiresInMs = (given: unknown): number | null => {
    const { view, prefixes, ttlStartMs } = this.#batch;
    const key = checkKey(byteStringOf(given), prefixes);
    this.#count(1, key.length);
    const writes = this.#writer?.writes;
    const ownValue = writes?.values.get(key);
    if ((ownValue === undefined ? view.get(key) : ownValue) === null) return null;
    const own = writes?.lifetimeOf(key);
    const lifetime = own === undefined || own === "keep" ? view.lifetimeOf(key) : own;
    if (lifetime === null) return Infinity;
    return "ttlMs" in lifetime ? lifetime.ttlMs : Math.max(0, lifetime.expiresAtMs - ttlStartMs);
  };

  readonly range = (keys: unknown, schema?: unknown): IteratorObject<[unknown, unknown]> => {
    const { prefix, from, to, order = "ascend" } = Object(keys) as Record<string, unknown>;
    const isValid = prefix !== undefined && (order === "ascend" || order === "descend");
    if (!isValid || Object.keys(keys as object).some((name) => !RANGE_OPTIONS.has(name))) {
      throw new TypeError(
        'range takes { prefix, from?, to?, order?: "ascend" or "descend" }: for a limit, call take() on its result',
      );
    }
    const start = checkKey(byteStringOf(prefix), this.#batch.prefixes);
    const end = endOfPrefix(start);
    // As a start it means no bound, but as an end it would silently select nothing.
    if (to !== undefined && to !== null && byteStringOf(to, "bound") === "") {
      throw new TypeError(
        "the bound to of a range must not be empty: leave it out for an open end",
      );
    }
    const clamp = (given: unknown, otherwise: string): string => {
      if (given === undefined || given === null) return otherwise;
      // No key is longer, so the rest of a bound cannot matter.
      const bound = byteStringOf(given, "bound").slice(0, KEY_MAX_BYTES + 1);
      if (bound < start) return start;
      return bound > end ? end : bound;
    };
    const bounds = {
      from: clamp(from, start),
      to: clamp(to, end),
      isReverse: order === "descend",
      takenCount: 0,
    };
    const pairs = this.#iterate(bounds, typeof prefix === "string" ? exactTextOf : bytesOf, schema);
    // So that a page of any size needs one trip.
    const take = (count: number): unknown => {
      const taken = Iterator.prototype.take.call(pairs, count);
      bounds.takenCount = Math.trunc(count);
      return taken;
    };
    return Object.defineProperty(pairs, "take", { value: take });
  };

  *#iterate(
    bounds: RangeBounds,
    decodeKey: (key: string) => unknown,
    schema: unknown,
  ): Generator<[unknown, unknown], undefined> {
    this.#transaction.beforeRead();
    let isEmpty = true;
    for (const pair of this.#batch.view.range(bounds, new Map(this.#writer?.writes?.values))) {
      isEmpty = false;
      this.#count(1, pair[0].length + pair[1].length);
      yield [decodeKey(pair[0]), this.#decode(pair[0], pair[1], schema)];
      this.#transaction.beforeRead();
    }
    // An empty range costs a trip too, so a loop over such ranges must reach the limit.
    if (isEmpty) this.#count(1, bounds.from.length);
  }

  #decode(key: string, value: string, schema: unknown): unknown {
    const decoded = decode(this.#batch.code, key, value, schema);
    if (schema !== undefined) this.#writer?.digits.record(key, value);
    return decoded;
  }

  #count(keyCount: number, sizeBytes: number): void {
    this.#transaction.beforeRead();
    this.#keyCount += keyCount;
    this.#sizeBytes += sizeBytes;
    const { callReadKeys, callReadBytes } = LIMITS;
    if (this.#keyCount <= callReadKeys.value && this.#sizeBytes <= callReadBytes.value) return;
    throw new RangeError(
      `it reads more than ${callReadKeys.value} keys or ${callReadBytes.value} bytes: split the work into several calls, and continue a range with from`,
    );
  }
}

/** A handler would write or delete another key than the one that it was given. */
function exactTextOf(key: string): string {
  const text = textOf(key);
  if (text === key || isUtf8(bytesOf(key))) return text;
  throw new TypeError(`the key ${quoteKey(key)} is not UTF-8: give range its prefix as bytes`);
}

function decode(code: StateMachineCode, key: string, value: string, schema: unknown): unknown {
  if (schema === undefined) return bytesOf(value);
  try {
    // The handler may write the value back, so a number that parsing would change is refused.
    const text = textOf(value);
    const loss =
      text === value
        ? describeNumberLoss(text, "rewrite")
        : describeJsonLoss(bytesOf(value), "rewrite");
    if (loss !== null) throw new Error(loss);
    return freezeDeeply(code.validate(schema, JSON.parse(text)));
  } catch (cause) {
    const problem = errorText(cause);
    throw new TypeError(`the value of ${quoteKey(key)} is not valid: ${problem}`, { cause });
  }
}

/** A change in place would be lost without a sign, so it must throw. */
function freezeDeeply(root: unknown): unknown {
  const pending = [root];
  while (pending.length > 0) {
    const value = pending.pop();
    if (typeof value !== "object" || value === null) continue;
    if (ArrayBuffer.isView(value) || Object.isFrozen(value)) continue;
    Object.values(Object.freeze(value)).forEach((item) => pending.push(item));
  }
  return root;
}
