import type { KeyRange, KeyRecord, LeaseId, RangeSelection } from "@quorate/wire";
import type { SortOrder, SortTarget } from "@quorate/wire";
import { durationId, expiryId, KEY_MAX_BYTES, LIMITS, VALUE_MAX_BYTES } from "@quorate/wire";
import type { SeededRandom } from "@quorate/wire/random";
import { pickWeighted } from "./complete.ts";

/**
 * What the request generator knows about the store. An outdated view is harmless: it only makes
 * more of the generated requests fail.
 */
export interface StoreView {
  readonly revision: number;
  readonly compactRevision: number;
  /** The key's current record, or null if it is missing or not known. */
  recordOf(key: Uint8Array): Omit<KeyRecord, "key"> | null;
}

/** Size limits. For each limit, the generator produces the sizes `limit` and `limit + 1`. */
export interface RequestLimits {
  readonly keyBytes: number;
  readonly valueBytes: number;
  /** The most operations in one transaction, including nested ones. */
  readonly operations: number;
  readonly leaseTtlMs: number;
  /** Whether transactions may have increments, which etcd does not know. */
  readonly allowsIncrements?: boolean;
}

/** The limits that a node enforces. */
export const NODE_LIMITS: RequestLimits = {
  keyBytes: KEY_MAX_BYTES,
  valueBytes: VALUE_MAX_BYTES,
  operations: LIMITS.transactionOperations.value,
  leaseTtlMs: LIMITS.leaseTtlMaxMs.value,
};

export const NO_BYTES: Uint8Array = new Uint8Array(0);
const ZERO_BYTE_KEY = Uint8Array.of(0);
/**
 * A revision that no store reaches. It is worth testing, because the etcd API layer converts
 * negative revisions and negative comparison operands to this value.
 */
const UNREACHABLE_REVISION = Number.MAX_SAFE_INTEGER;
/**
 * Lease ids, in hexadecimal. There are only a few, so that clients use each other's leases. The
 * last is -1 as an int64, because etcd clients can choose negative ids.
 */
const LEASE_IDS: readonly LeaseId[] = ["1", "2", "a0", "7fffffffffffffff", "ffffffffffffffff"];
/** What a simulated cluster's wall clocks show at the start. A clock can be hours behind it. */
export const WALL_EPOCH_MS = 1_800_000_000_000;
/**
 * Ids that etcd does not have: the shared lease of a TTL, which increments treat differently, expiry
 * times that pass during a run, and a TTL.
 */
const NATIVE_LEASE_IDS: readonly LeaseId[] = [
  ...LEASE_IDS,
  "7717710000000001",
  expiryId(WALL_EPOCH_MS + 2000),
  expiryId(WALL_EPOCH_MS + 9000),
  durationId(2000),
];
/**
 * Boundary sizes for values: thresholds at which the store or the log changes behaviour, and the
 * size limits of older data formats.
 */
const VALUE_BOUNDARY_BYTES = [300, 1024, 16 * 1024, 64 * 1024, 1024 * 1024];

const toBytes = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text, "latin1"));

/** Generates random keys, values, ranges, revisions and leases for requests. */
export class FieldGenerator {
  readonly random: SeededRandom;
  readonly store: StoreView;
  readonly limits: RequestLimits;
  readonly #keyCount: number;
  /** The share of keys and values that are empty, very long or otherwise unusual. */
  readonly #edgeCaseChance: number;

  constructor(random: SeededRandom, store: StoreView, keyCount: number, limits: RequestLimits) {
    this.random = random;
    this.store = store;
    this.limits = limits;
    this.#keyCount = keyCount;
    this.#edgeCaseChance = random.pick([0.02, 0.05, 0.2]);
  }

  /** Usually `key-N`, which the simulator's other clients also use. Rarely an invalid key. */
  key(): Uint8Array {
    const { random, limits } = this;
    const ordinaryKey = `key-${random.below(this.#keyCount)}`;
    if (!random.chance(this.#edgeCaseChance)) return toBytes(ordinaryKey);
    if (random.chance(0.1)) return toBytes("k".repeat(random.pick([0, limits.keyBytes + 1])));
    const maxLengthKeys = [
      ordinaryKey.padEnd(limits.keyBytes, "\0"),
      "\u00FF".repeat(limits.keyBytes),
    ];
    return toBytes(random.pick(["\0", "\u00FF", "key-", `${ordinaryKey}\0`, ...maxLengthKeys]));
  }

  value(): Uint8Array {
    const { random, limits } = this;
    if (!random.chance(this.#edgeCaseChance)) return toBytes(`v${random.below(1_000_000)}`);
    if (random.chance(0.5)) return NO_BYTES;
    const boundaries = VALUE_BOUNDARY_BYTES.filter(
      (boundaryBytes) => boundaryBytes < limits.valueBytes,
    );
    const sizeBytes = random.pick([...boundaries, limits.valueBytes]) + random.below(2);
    return new Uint8Array(sizeBytes).fill(random.below(256));
  }

  range(): KeyRange {
    const key = this.key();
    switch (pickWeighted(this.random, { one: 6, prefix: 3, between: 2, open: 3, all: 3 })) {
      case "one":
        return { key, rangeEnd: NO_BYTES };
      case "prefix":
        return { key: toBytes("key-"), rangeEnd: toBytes("key.") };
      case "between":
        return { key, rangeEnd: this.key() };
      case "open":
        return { key, rangeEnd: ZERO_BYTE_KEY };
      case "all":
        return { key: ZERO_BYTE_KEY, rangeEnd: ZERO_BYTE_KEY };
    }
  }

  /**
   * Usually a readable revision, often at or next to the compaction revision or the current
   * revision.
   */
  revision(): number {
    const { random } = this;
    const { revision, compactRevision } = this.store;
    if (random.chance(0.02)) return random.pick([0, UNREACHABLE_REVISION]);
    const oldestReadable = Math.max(1, compactRevision);
    if (oldestReadable < revision && random.chance(0.5)) {
      return random.between(oldestReadable, revision);
    }
    const boundaryRevisions = [
      oldestReadable - 1,
      oldestReadable,
      oldestReadable + 1,
      revision - 1,
      revision,
      revision,
      revision + 1,
    ];
    return Math.max(1, random.pick(boundaryRevisions));
  }

  /** Returns a random revision with the given probability, and otherwise 0. */
  revisionOrZero(probability: number): number {
    return this.random.chance(probability) ? this.revision() : 0;
  }

  rangeSelection(): RangeSelection {
    const { random } = this;
    return {
      ...this.range(),
      revision: this.revisionOrZero(0.4),
      limit: random.chance(0.3) ? random.between(1, 4) : 0,
      sortOrder: pickWeighted<SortOrder>(random, { none: 4, ascend: 1, descend: 1 }),
      sortTarget: pickWeighted<SortTarget>(random, {
        key: 8,
        version: 1,
        create: 1,
        mod: 1,
        value: 1,
      }),
      keysOnly: random.chance(0.1),
      countOnly: random.chance(0.1),
      minModRevision: this.revisionOrZero(0.08),
      maxModRevision: this.revisionOrZero(0.08),
      minCreateRevision: this.revisionOrZero(0.08),
      maxCreateRevision: this.revisionOrZero(0.08),
    };
  }

  lease(): LeaseId {
    return this.random.pick(this.limits.allowsIncrements === true ? NATIVE_LEASE_IDS : LEASE_IDS);
  }

  leaseTtlMs(): number {
    const { random, limits } = this;
    if (random.chance(0.8)) return random.between(1, Math.min(limits.leaseTtlMs, 6000));
    return random.pick([0, limits.leaseTtlMs, limits.leaseTtlMs + 1]);
  }
}
