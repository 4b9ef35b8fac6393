import type { SeededRandom } from "@quorate/wire/random";
import type {
  ByteText,
  Compare,
  DeleteRangeRequest,
  KeyValue,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from "./operations.ts";
import type { StoreAsEtcd } from "./store-as-etcd.ts";

/** At most 12, because etcd's sort is stable only up to that length. */
const KEYS: readonly ByteText[] = [
  "\0",
  "a",
  "a\0",
  "a\0\0",
  "aa",
  "ab",
  "a\xff",
  "a\xff\xff",
  "b",
  "b/1",
  "\xff",
  "\xff\xff",
];
const VALUES: readonly ByteText[] = ["", "\0", "1", "10", "2", "\xff", "\xc3\xa9"];
const RESULTS = ["EQUAL", "GREATER", "LESS", "NOT_EQUAL"] as const;
const ORDERS = ["NONE", "ASCEND", "DESCEND"] as const;
const TARGETS = ["KEY", "VERSION", "CREATE", "MOD", "VALUE"] as const;
const COMPARED = ["VERSION", "CREATE", "MOD", "VALUE", "LEASE"] as const;

/**
 * Generates random key-value requests. It reads the current keys from the model, so that compares
 * often succeed.
 */
export class RandomKeyValues {
  compactRevision = 0;
  readonly #random: SeededRandom;
  readonly #model: StoreAsEtcd;
  readonly #leases: readonly number[];
  /**
   * A transaction that deletes up to an open end and then puts one of these keys with `ignoreValue`
   * ends etcd's process. So each may have only one of the two.
   */
  #mayIgnore = true;

  constructor(random: SeededRandom, model: StoreAsEtcd, leases: readonly number[]) {
    this.#random = random;
    this.#model = model;
    this.#leases = leases;
  }

  request(): Exclude<RequestOp, { kind: "empty" }> {
    const throwOfTen = this.#random.below(10);
    if (throwOfTen < 3) return this.#put(this.#key());
    if (throwOfTen < 6) return this.#range();
    if (throwOfTen < 7) return this.#deleteRange();
    this.#mayIgnore = this.#random.chance(0.5);
    return this.#txn(this.#random.chance(0.2) ? 3 : 2);
  }

  #put(key: ByteText, mayIgnore = true): PutRequest {
    const lease = this.#random.pick(this.#leases);
    const ignoreValue = this.#maybe(mayIgnore ? 0.1 : 0, { ignoreValue: true });
    const ignoreLease = this.#maybe(mayIgnore ? 0.1 : 0, { ignoreLease: true });
    return {
      kind: "put",
      key,
      ...this.#maybe("ignoreValue" in ignoreValue ? 0.1 : 0.9, {
        value: this.#random.pick(VALUES),
      }),
      ...this.#maybe("ignoreLease" in ignoreLease ? 0.1 : 0.2, { lease }),
      ...this.#maybe(0.3, { prevKv: true }),
      ...ignoreValue,
      ...ignoreLease,
    };
  }

  #range(): RangeRequest {
    const isSorted = this.#random.chance(0.4);
    return {
      kind: "range",
      ...this.#keys(0.8),
      ...this.#maybe(isSorted ? 0.6 : 0.2, { limit: this.#random.between(-1, 5) }),
      ...this.#maybe(0.3, { revision: this.#revision() }),
      ...this.#maybe(isSorted ? 0.8 : 0, { sortOrder: this.#random.pick(ORDERS) }),
      ...this.#maybe(isSorted ? 0.8 : 0, { sortTarget: this.#random.pick(TARGETS) }),
      ...this.#maybe(0.1, { serializable: true }),
      ...this.#maybe(0.1, { keysOnly: true }),
      ...this.#maybe(0.05, { countOnly: true }),
      ...this.#maybe(0.08, { minModRevision: this.#revision() }),
      ...this.#maybe(0.08, { maxModRevision: this.#revision() }),
      ...this.#maybe(0.08, { minCreateRevision: this.#revision() }),
      ...this.#maybe(0.08, { maxCreateRevision: this.#revision() }),
    };
  }

  #deleteRange(): DeleteRangeRequest {
    return { kind: "deleteRange", ...this.#keys(0.3), ...this.#maybe(0.5, { prevKv: true }) };
  }

  /** `changed` is a key that the transaction around it changes before. */
  #txn(depth: number, changed?: ByteText): TxnRequest {
    if (this.#random.chance(0.005)) return this.#longTxn();
    const compare = Array.from({ length: this.#random.below(3) }, () => this.#compare(changed));
    return { kind: "txn", compare, success: this.#branch(depth), failure: this.#branch(depth) };
  }

  #branch(depth: number): RequestOp[] {
    // Mostly other keys for each put, since etcd refuses two puts of one key.
    const keys = this.#random.shuffle(KEYS);
    let changed: ByteText | undefined;
    return Array.from({ length: this.#random.below(4) }, (): RequestOp => {
      const throwOfTen = this.#random.below(10);
      if (throwOfTen < 4) {
        const key = this.#random.chance(0.1) ? this.#key() : (keys.pop() ?? "");
        changed = key;
        return this.#put(key, this.#mayIgnore);
      }
      if (throwOfTen < 7) return this.#range();
      if (throwOfTen < 8) {
        const request = this.#deleteRange();
        if (!this.#mayIgnore) return { ...request, ...this.#maybe(0.3, { rangeEnd: "\0" }) };
        return request.rangeEnd === "\0" ? { ...request, rangeEnd: "\xff\xff" } : request;
      }
      if (depth > 1) return this.#txn(depth - 1, changed);
      return this.#random.chance(0.1) ? { kind: "empty" } : this.#range();
    });
  }

  /** As long as etcd allows, or longer by one. */
  #longTxn(): TxnRequest {
    const compare = { result: "LESS", target: "MOD", key: "b", modRevision: 2 ** 40 } as const;
    const read: RequestOp = { kind: "range", key: "b" };
    const inner = { kind: "txn", compare: [], success: [read, read], failure: [] } as const;
    const length = this.#random.between(126, 127);
    return {
      kind: "txn",
      compare: Array.from({ length }, () => compare),
      success: [inner],
      failure: [inner],
    };
  }

  #compare(changed?: ByteText): Compare {
    const keys = changed === undefined ? this.#keys(0.3) : { key: changed };
    const kv = this.#find(keys.key);
    const result = this.#random.chance(0.5) ? "EQUAL" : this.#random.pick(RESULTS);
    const target = this.#random.pick(COMPARED);
    const isTrue = this.#random.chance(0.7);
    const number = (actual = 0): number => (isTrue ? actual : this.#revision());
    switch (target) {
      case "VERSION":
        return { result, target, ...keys, version: number(kv?.version) };
      case "CREATE":
        return { result, target, ...keys, createRevision: number(kv?.createRevision) };
      case "MOD":
        return { result, target, ...keys, modRevision: number(kv?.modRevision) };
      case "LEASE":
        return { result, target, ...keys, lease: number(kv?.lease) };
      case "VALUE": {
        const value = isTrue ? (kv?.value ?? "") : this.#random.pick(VALUES);
        return { result, target, ...keys, value };
      }
    }
  }

  #find(key: ByteText): KeyValue | undefined {
    const answer = this.#model.apply({ kind: "range", key });
    return "kvs" in answer ? answer.kvs[0] : undefined;
  }

  /** Rarely no key at all, which is an error. */
  #key(): ByteText {
    return this.#random.chance(0.01) ? "" : this.#random.pick(KEYS);
  }

  #keys(rangeProbability: number): { key: ByteText; rangeEnd?: ByteText } {
    const key = this.#key();
    if (!this.#random.chance(rangeProbability)) return { key };
    if (this.#random.chance(0.2)) return { key: "\0", rangeEnd: "\0" };
    return { key, rangeEnd: this.#random.pick(["\0", prefixEnd(key), this.#random.pick(KEYS)]) };
  }

  /** Usually a readable revision, and often the first or the last readable one. */
  #revision(): number {
    const { revision } = this.#model;
    const first = this.compactRevision;
    const edges = [-1, 0, first - 1, first, first + 1, revision - 1, revision, revision + 1];
    return this.#random.chance(0.5)
      ? this.#random.pick(edges)
      : this.#random.between(first, revision);
  }

  #maybe<Fields extends object>(probability: number, fields: Fields): Partial<Fields> {
    return this.#random.chance(probability) ? fields : {};
  }
}

/** The end of the range of all keys with this prefix. */
function prefixEnd(prefix: ByteText): ByteText {
  const start = prefix.replace(/\xff+$/u, "");
  if (start === "") return "\0";
  return start.slice(0, -1) + String.fromCodePoint((start.codePointAt(start.length - 1) ?? 0) + 1);
}
