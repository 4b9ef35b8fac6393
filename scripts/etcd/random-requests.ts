import type * as etcd from "@quorate/wire/etcd";
import type { SeededRandom } from "@quorate/wire/random";

export type RandomCall = {
  [Name in etcd.MethodName]: readonly [Name, etcd.Init<etcd.RequestOf<Name>>];
}[etcd.MethodName];

/** With so few keys, etcd's sort keeps ties in key order. */
const KEYS = ["a", "a/1", "a/2", "b", "b\u00FF", "c", "d", "\u00FF"];
const ENDS = [...KEYS, "a0", "\0"];
const LEASES = ["1", "7fffffffffffffff", "fffffffffffffffe"];
const NESTING_MAX = 2;

/** Requests for keys and leases that often meet, and are sometimes invalid. */
export class RandomRequests {
  /** The store's revision, around which revisions are drawn. */
  revision = 1;
  readonly #random: SeededRandom;

  constructor(random: SeededRandom) {
    this.#random = random;
  }

  next(): RandomCall {
    const random = this.#random;
    const id = random.pick(LEASES);
    const throwOf100 = random.below(100);
    if (throwOf100 < 25) return ["Range", this.#range()];
    if (throwOf100 < 50) return ["Put", this.#put()];
    if (throwOf100 < 55) return ["DeleteRange", this.#delete(ENDS)];
    if (throwOf100 < 90) return ["Txn", this.#txn(0)];
    if (throwOf100 < 91) {
      return ["Compact", { revision: Math.max(1, this.#revision()), physical: true }];
    }
    if (throwOf100 < 95) return ["LeaseGrant", { id, ttl: 3600 }];
    if (throwOf100 < 97) return ["LeaseRevoke", { id }];
    return ["LeaseTimeToLive", { id, keys: random.chance(0.7) }];
  }

  #bytes(choices: readonly string[]): Buffer {
    return Buffer.from(this.#random.pick(choices), "latin1");
  }

  #key(): Buffer {
    return this.#bytes(this.#random.chance(0.01) ? [""] : KEYS);
  }

  /** An empty end is left out: etcd takes one that is sent as no bound at all. */
  #keyRange(ends: readonly string[], chance: number): { key: Buffer; rangeEnd?: Buffer } {
    const key = this.#key();
    return this.#random.chance(chance) ? { key, rangeEnd: this.#bytes(ends) } : { key };
  }

  #revision(): number {
    const random = this.#random;
    return random.chance(0.05)
      ? -2 - random.below(3)
      : Math.max(0, this.revision + 1 - random.below(25));
  }

  #sometimes(value: number, chance: number): number {
    return this.#random.chance(chance) ? value : 0;
  }

  #range(): etcd.Init<etcd.RangeRequest> {
    const random = this.#random;
    return {
      ...(random.chance(0.4)
        ? { key: Buffer.of(0), rangeEnd: Buffer.of(0) }
        : this.#keyRange(ENDS, 0.6)),
      limit: this.#sometimes(random.below(6) - 1, 0.5),
      revision: this.#sometimes(this.#revision(), 0.2),
      sortOrder: random.below(3),
      sortTarget: random.below(5),
      keysOnly: random.chance(0.2),
      countOnly: random.chance(0.1),
      minModRevision: this.#sometimes(this.#revision(), 0.1),
      maxModRevision: this.#sometimes(this.#revision(), 0.1),
      minCreateRevision: this.#sometimes(this.#revision(), 0.1),
      maxCreateRevision: this.#sometimes(this.#revision(), 0.1),
    };
  }

  #put(): etcd.Init<etcd.PutRequest> {
    const random = this.#random;
    return {
      key: this.#key(),
      value: this.#bytes(["", "", "1", "2", "22"]),
      lease: random.chance(0.2) ? random.pick(LEASES) : null,
      prevKv: random.chance(0.4),
      ignoreValue: random.chance(0.05),
      ignoreLease: random.chance(0.05),
    };
  }

  #delete(ends: readonly string[]): etcd.Init<etcd.DeleteRangeRequest> {
    return { ...this.#keyRange(ends, 0.3), prevKv: this.#random.chance(0.5) };
  }

  #compare(): etcd.Init<etcd.Compare> {
    const random = this.#random;
    const operands = [
      { version: random.below(5) - 1 },
      { createRevision: this.#sometimes(this.#revision(), 0.7) },
      { modRevision: this.#sometimes(this.#revision(), 0.7) },
      { value: this.#bytes(["", "1", "2"]) },
      { lease: random.pick([null, ...LEASES]) },
    ];
    const target = random.below(operands.length);
    return { ...this.#keyRange(ENDS, 0.2), result: random.below(4), target, ...operands[target] };
  }

  #txn(depth: number): etcd.Init<etcd.TxnRequest> {
    const some = <Item>(max: number, draw: () => Item): Item[] =>
      Array.from({ length: this.#random.below(max + 1) }, draw);
    return {
      compare: some(2, () => this.#compare()),
      success: some(3, () => this.#step(depth)),
      failure: some(1, () => this.#step(depth)),
    };
  }

  /** No delete is unbounded: beside a put of one of its keys, that corrupts etcd 3.4's index. */
  #step(depth: number): etcd.Init<etcd.RequestOp> {
    const throwOf10 = this.#random.below(10);
    if (throwOf10 < 4) return { requestRange: this.#range() };
    if (throwOf10 < 5) return { requestDeleteRange: this.#delete(KEYS) };
    if (throwOf10 < 6 && depth < NESTING_MAX) return { requestTxn: this.#txn(depth + 1) };
    return { requestPut: this.#put() };
  }
}
