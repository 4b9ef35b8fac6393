import type {
  Compare,
  KeyRange,
  LeaseId,
  Operation,
  RangeSelection,
  Transaction,
} from "@quorate/wire";
import type { SeededRandom } from "@quorate/wire/random";
import type { StoreChange } from "../../kv/commands/kv-command.ts";
import type { StoreModel } from "../store/store-model.ts";

/** All clients share a few lease ids, so they encounter each other's leases and expired ones. */
const LEASES: readonly LeaseId[] = ["1", "2", "3", "a0", "7fffffffffffffff"];
const LEASE_TTL_MAX_MS = 4000;
const COMPARE_RESULTS = ["equal", "greater", "less", "notEqual"] as const;
const SORT_ORDERS = ["none", "ascend", "descend"] as const;
const SORT_TARGETS = ["key", "version", "create", "mod", "value"] as const;
const NO_END: Uint8Array = new Uint8Array(0);
/** The keys that all clients share. */
const SHARED: KeyRange = { key: Buffer.from("key-"), rangeEnd: Buffer.from("key.") };
const EVERYTHING: KeyRange = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };

/** Generates random store requests. Most are valid, because they are based on its contents. */
export class RequestGenerator {
  readonly #name: string;
  readonly #random: SeededRandom;
  readonly #model: StoreModel;
  readonly #keyCount: number;
  #values = 0;

  constructor(
    name: string,
    random: SeededRandom,
    { model, keyCount }: { readonly model: StoreModel; readonly keyCount: number },
  ) {
    this.#name = name;
    this.#random = random;
    this.#model = model;
    this.#keyCount = keyCount;
  }

  change(): StoreChange {
    const roll = this.#random.below(20);
    if (roll === 0) return { kind: "compact", revision: this.revision() };
    if (roll < 4) {
      const ttlMs = this.#random.between(1, LEASE_TTL_MAX_MS);
      return { kind: "leaseGrant", leaseId: this.lease(), ttlMs };
    }
    if (roll === 4) return { kind: "leaseRevoke", leaseId: this.lease() };
    return { kind: "txn", transaction: this.transaction() };
  }

  lease(): LeaseId {
    return this.#random.pick(LEASES);
  }

  /** Usually a readable revision, often at or next to either end of the readable range. */
  revision(): number {
    const { revision, compactRevision } = this.#model;
    const first = Math.max(1, compactRevision);
    const edges = [first - 1, first, first + 1, revision - 1, revision, revision + 1];
    const isOnEdge = first >= revision || this.#random.chance(0.5);
    return Math.max(1, isOnEdge ? this.#random.pick(edges) : this.#random.between(first, revision));
  }

  transaction(): Transaction {
    if (this.#random.chance(0.03)) {
      const all: Operation = { kind: "deleteRange", ...SHARED, prevKv: true };
      return { compare: [this.#compare()], success: [all], failure: [] };
    }
    const keys = Array.from({ length: this.#keyCount }, (_, at) => `key-${at}`);
    return this.#transaction(this.#random.shuffle(keys).slice(0, 8), 2);
  }

  selection(): RangeSelection {
    const isFiltered = this.#random.chance(0.1);
    return {
      ...this.range(),
      revision: this.#random.chance(0.5) ? 0 : this.revision(),
      limit: this.#random.chance(0.3) ? this.#random.between(1, 4) : 0,
      sortOrder: this.#random.chance(0.3) ? this.#random.pick(SORT_ORDERS) : "none",
      sortTarget: this.#random.chance(0.3) ? this.#random.pick(SORT_TARGETS) : "key",
      keysOnly: this.#random.chance(0.1),
      countOnly: this.#random.chance(0.05),
      minModRevision: isFiltered ? this.revision() : 0,
      maxModRevision: 0,
      minCreateRevision: 0,
      maxCreateRevision: isFiltered ? this.revision() : 0,
    };
  }

  /** `keys` are the keys that it may change, each at most once. */
  #transaction(keys: string[], depth: number): Transaction {
    const compare = Array.from({ length: this.#random.below(3) }, () => this.#compare());
    const success = this.#steps(keys, depth);
    return { compare, success, failure: this.#steps(keys, depth) };
  }

  #steps(keys: string[], depth: number): Operation[] {
    const steps = Array.from({ length: this.#random.below(4) }, () => this.#step(keys, depth));
    // Rarely duplicates a put, which must be refused whichever branch is taken.
    const put = steps.find(({ kind }) => kind === "put");
    return put !== undefined && this.#random.chance(0.01) ? [...steps, put] : steps;
  }

  #step(keys: string[], depth: number): Operation {
    const roll = this.#random.below(10);
    const key = roll < 7 ? keys.pop() : undefined;
    if (key === undefined) {
      const isNested = roll === 9 && depth > 1;
      if (isNested) return { kind: "txn", ...this.#transaction(keys, depth - 1) };
      return { kind: "range", ...this.selection() };
    }
    const bytes = Buffer.from(key, "latin1");
    const prevKv = this.#random.chance(0.3);
    if (roll === 6) return { kind: "deleteRange", key: bytes, rangeEnd: NO_END, prevKv };
    const ignoreValue = this.#random.chance(0.05);
    const ignoreLease = this.#random.chance(0.05);
    const lease = !ignoreLease && this.#random.chance(0.2) ? this.lease() : null;
    const value = ignoreValue ? NO_END : Buffer.from(`${this.#name}=${this.#values++}`, "latin1");
    return { kind: "put", key: bytes, value, lease, ignoreValue, ignoreLease, prevKv };
  }

  range(): KeyRange {
    const roll = this.#random.below(10);
    if (roll < 4) return { key: this.#key(), rangeEnd: NO_END };
    if (roll < 8) return SHARED;
    return roll === 8 ? EVERYTHING : { key: this.#key(), rangeEnd: this.#key() };
  }

  #key(): Uint8Array {
    return Buffer.from(`key-${this.#random.below(this.#keyCount)}`, "latin1");
  }

  #compare(): Compare {
    const range = this.#random.chance(0.2) ? SHARED : { key: this.#key(), rangeEnd: NO_END };
    const found = this.#model.find(Buffer.from(range.key).toString("latin1"), this.#model.revision);
    const isTrue = this.#random.chance(0.7);
    const result = isTrue ? "equal" : this.#random.pick(COMPARE_RESULTS);
    switch (this.#random.below(5)) {
      case 0:
        return { ...range, result, target: "version", operand: found?.version ?? 0 };
      case 1:
        return { ...range, result, target: "create", operand: found?.createRevision ?? 0 };
      case 2:
        return { ...range, result, target: "mod", operand: found?.modRevision ?? 0 };
      case 3:
        return { ...range, result, target: "lease", operand: found?.lease ?? null };
      default: {
        const operand = Buffer.from(found?.value ?? "", "latin1");
        return { ...range, result, target: "value", operand };
      }
    }
  }
}
