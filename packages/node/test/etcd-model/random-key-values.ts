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

/** Not more than 12: etcd leaves equal keys of a sort in their order only up to there. */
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

/** Random requests about keys. The model says what is there, so that compares often hold. */
export class RandomKeyValues {
  compactRevision = 0;
  readonly #dice: SeededRandom;
  readonly #model: StoreAsEtcd;
  readonly #leases: readonly number[];
  /**
   * A transaction that deletes up to an open end and then puts one of these keys with `ignoreValue`
   * ends etcd's process. So each may have only one of the two.
   */
  #mayIgnore = true;

  constructor(dice: SeededRandom, model: StoreAsEtcd, leases: readonly number[]) {
    this.#dice = dice;
    this.#model = model;
    this.#leases = leases;
  }

  request(): Exclude<RequestOp, { kind: "empty" }> {
    const throwOfTen = this.#dice.below(10);
    if (throwOfTen < 3) return this.#put(this.#key());
    if (throwOfTen < 6) return this.#range();
    if (throwOfTen < 7) return this.#deleteRange();
    this.#mayIgnore = this.#dice.chance(0.5);
    return this.#txn(this.#dice.chance(0.2) ? 3 : 2);
  }

  #put(key: ByteText, mayIgnore = true): PutRequest {
    const lease = this.#dice.pick(this.#leases);
    const ignoreValue = this.#maybe(mayIgnore ? 0.1 : 0, { ignoreValue: true });
    const ignoreLease = this.#maybe(mayIgnore ? 0.1 : 0, { ignoreLease: true });
    return {
      kind: "put",
      key,
      ...this.#maybe("ignoreValue" in ignoreValue ? 0.1 : 0.9, { value: this.#dice.pick(VALUES) }),
      ...this.#maybe("ignoreLease" in ignoreLease ? 0.1 : 0.2, { lease }),
      ...this.#maybe(0.3, { prevKv: true }),
      ...ignoreValue,
      ...ignoreLease,
    };
  }

  #range(): RangeRequest {
    const isSorted = this.#dice.chance(0.4);
    return {
      kind: "range",
      ...this.#keys(0.8),
      ...this.#maybe(isSorted ? 0.6 : 0.2, { limit: this.#dice.between(-1, 5) }),
      ...this.#maybe(0.3, { revision: this.#revision() }),
      ...this.#maybe(isSorted ? 0.8 : 0, { sortOrder: this.#dice.pick(ORDERS) }),
      ...this.#maybe(isSorted ? 0.8 : 0, { sortTarget: this.#dice.pick(TARGETS) }),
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
    if (this.#dice.chance(0.005)) return this.#longTxn();
    const compare = Array.from({ length: this.#dice.below(3) }, () => this.#compare(changed));
    return { kind: "txn", compare, success: this.#branch(depth), failure: this.#branch(depth) };
  }

  #branch(depth: number): RequestOp[] {
    // Mostly other keys for each put, since etcd refuses two puts of one key.
    const keys = this.#dice.shuffle(KEYS);
    let changed: ByteText | undefined;
    return Array.from({ length: this.#dice.below(4) }, (): RequestOp => {
      const throwOfTen = this.#dice.below(10);
      if (throwOfTen < 4) {
        const key = this.#dice.chance(0.1) ? this.#key() : (keys.pop() ?? "");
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
      return this.#dice.chance(0.1) ? { kind: "empty" } : this.#range();
    });
  }

  /** As long as etcd allows, or longer by one. */
  #longTxn(): TxnRequest {
    const compare = { result: "LESS", target: "MOD", key: "b", modRevision: 2 ** 40 } as const;
    const read: RequestOp = { kind: "range", key: "b" };
    const inner = { kind: "txn", compare: [], success: [read, read], failure: [] } as const;
    const length = this.#dice.between(126, 127);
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
    const result = this.#dice.chance(0.5) ? "EQUAL" : this.#dice.pick(RESULTS);
    const target = this.#dice.pick(COMPARED);
    const isTrue = this.#dice.chance(0.7);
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
        const value = isTrue ? (kv?.value ?? "") : this.#dice.pick(VALUES);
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
    return this.#dice.chance(0.01) ? "" : this.#dice.pick(KEYS);
  }

  #keys(rangeProbability: number): { key: ByteText; rangeEnd?: ByteText } {
    const key = this.#key();
    if (!this.#dice.chance(rangeProbability)) return { key };
    if (this.#dice.chance(0.2)) return { key: "\0", rangeEnd: "\0" };
    return { key, rangeEnd: this.#dice.pick(["\0", prefixEnd(key), this.#dice.pick(KEYS)]) };
  }

  /** Mostly one that can be read, and often the first or the last of these. */
  #revision(): number {
    const { revision } = this.#model;
    const first = this.compactRevision;
    const edges = [-1, 0, first - 1, first, first + 1, revision - 1, revision, revision + 1];
    return this.#dice.chance(0.5) ? this.#dice.pick(edges) : this.#dice.between(first, revision);
  }

  #maybe<Fields extends object>(probability: number, fields: Fields): Partial<Fields> {
    return this.#dice.chance(probability) ? fields : {};
  }
}

/** The end of the range of all keys that begin so. */
function prefixEnd(prefix: ByteText): ByteText {
  const start = prefix.replace(/\xff+$/u, "");
  if (start === "") return "\0";
  return start.slice(0, -1) + String.fromCodePoint((start.codePointAt(start.length - 1) ?? 0) + 1);
}
