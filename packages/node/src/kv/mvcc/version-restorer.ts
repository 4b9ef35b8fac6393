import { crc32 } from "node:zlib";
import type { ChangeLog } from "./change-log.ts";
import { pushInOrder } from "./change-order.ts";
import { getInteger } from "../commands/integers.ts";
import type { HashSeed } from "./key-hash.ts";
import { digestOf, keyHash } from "./key-hash.ts";
import type { KeyIndex } from "./key-index.ts";
import type { KeyOrder } from "./key-order.ts";
import type { KeyTable } from "./key-table.ts";
import { VERSION_ROW_BYTES } from "../snapshot/snapshot-format.ts";
import type { StateHash } from "../state-hash.ts";
import type { PairRun, ValueSlabs } from "../memory/value-slabs.ts";
import { PAIR_HEADER_BYTES, sizeOf } from "../memory/value-slabs.ts";
import { VersionMember } from "./version-member.ts";
import type { VersionFields, VersionTable } from "./version-table.ts";
import { NONE } from "./version-table.ts";

/** The components of a version store. All must be empty before a snapshot is restored. */
export interface VersionParts {
  readonly versions: VersionTable;
  readonly values: ValueSlabs;
  readonly keys: KeyTable;
  readonly index: KeyIndex;
  readonly order: KeyOrder;
  readonly changes: ChangeLog;
  readonly seed: HashSeed;
  readonly hash: StateHash;
}

/** A run of snapshot versions within a larger buffer: their rows, and their key-value pairs. */
export interface VersionRun extends PairRun {
  readonly rowsAt: number;
}

/** Totals over a snapshot's versions. */
export interface VersionTotals {
  readonly keyCount: number;
  readonly payloadBytes: number;
  readonly historyBytes: number;
}

/** The metadata that 0.1 stores for a key. */
type VersionNumbers = Pick<VersionFields, "createRevision" | "modRevision" | "version">;

/** Fills an empty store with a snapshot's versions, one run at a time. */
export class VersionRestorer {
  readonly #parts: VersionParts;
  readonly #compactRevision: number;
  readonly #member = new VersionMember();
  /** Where the current run's pairs were stored. */
  #locations = new Float64Array(0);
  #versionCount = 0;
  /** The last version added, which is its key's newest unless another follows. */
  #last = NONE;
  #lastKeyBytes = 0;
  #lastPairBytes = 0;
  /** The versions that belong in the change log. */
  #changed: Uint32Array;
  #changedCount = 0;
  #keyCount = 0;
  #payloadBytes = 0;
  #historyBytes = 0;

  /** `keys` is the approximate number of keys to expect. */
  constructor(parts: VersionParts, compactRevision: number, keys: number) {
    this.#parts = parts;
    this.#compactRevision = compactRevision;
    this.#changed = new Uint32Array(keys);
    parts.index.reserve(keys);
  }

  /**
   * Adds a run of versions, which must be sorted by key and then oldest first. Returns false if
   * they are out of order or invalid.
   */
  add(run: VersionRun): boolean {
    const { versions, keys, index, seed } = this.#parts;
    const { bytes, view, count, rowsAt } = run;
    if (this.#locations.length < count) this.#locations = new Float64Array(count);
    const locations = this.#locations;
    if (!this.#parts.values.storeRun(run, this.#versionCount, locations)) return false;
    let pairAt = run.at;
    for (let at = 0; at < count; at++) {
      const rowAt = rowsAt + at * VERSION_ROW_BYTES;
      if (!hasSafeNumbers(view, rowAt)) return false;
      const keyBytes = view.getUint32(pairAt + 4);
      const pairBytes = keyBytes + view.getUint32(pairAt + 8);
      const keyAt = pairAt + PAIR_HEADER_BYTES;
      const order = this.#compareToLast(bytes, keyAt, keyBytes);
      if (order > 0 || (order === 0 && !this.#isLater(view, rowAt))) return false;
      if (order < 0) this.#endKey();
      else this.#historyBytes += this.#lastPairBytes;
      const keySlot = order < 0 ? keys.take() : versions.keySlotOf(this.#last);
      const version = versions.addRow(view, rowAt, keySlot, order < 0 ? NONE : this.#last);
      this.#register(version, keySlot, locations[at] ?? 0);
      if (order < 0) {
        this.#parts.order.append(keySlot);
        index.addSoon(keySlot, keyHash(seed, bytes, keyAt, keyBytes));
      }
      this.#lastKeyBytes = keyBytes;
      this.#lastPairBytes = pairBytes;
      pairAt += sizeOf(pairBytes);
    }
    return true;
  }

  /**
   * Adds a key's only version. Keys may come in any order. Returns false if the key already exists.
   */
  addOnly(key: Uint8Array, value: Uint8Array, numbers: VersionNumbers): boolean {
    const { index, values, order, keys, seed, versions } = this.#parts;
    const hash = keyHash(seed, key);
    if (index.find(key, hash) !== NONE) return false;
    this.#endKey();
    const keySlot = keys.take();
    const fields = {
      ...numbers,
      valueCrc: crc32(value),
      keyDigest: digestOf(key),
      keySlot,
      leaseHigh: 0,
      leaseLow: 0,
      sub: 0,
    };
    const location = values.store(this.#versionCount, key, value);
    this.#register(versions.add(fields, NONE), keySlot, location);
    index.add(keySlot, hash);
    order.add(keySlot, key);
    this.#lastKeyBytes = key.length;
    this.#lastPairBytes = key.length + value.length;
    return true;
  }

  /**
   * Call once all versions are added. Rebuilds the change log up to `revision`, and returns null if
   * the versions cannot be a complete set. Revisions up to `lastEmpty` need not have changed a key.
   */
  finish(revision: number, lastEmpty: number): VersionTotals | null {
    const { versions, changes, index } = this.#parts;
    this.#endKey();
    index.settle();
    const first = Math.max(this.#compactRevision, Math.min(lastEmpty, revision));
    const changed = this.#changed.subarray(0, this.#changedCount);
    if (!pushInOrder(changes, versions, changed, [first, revision])) return null;
    return {
      keyCount: this.#keyCount,
      payloadBytes: this.#payloadBytes,
      historyBytes: this.#historyBytes,
    };
  }

  #compareToLast(bytes: Uint8Array, keyAt: number, keyBytes: number): number {
    if (this.#last === NONE) return -1;
    const { values, versions } = this.#parts;
    return values.compareKey(versions.locationOf(this.#last), bytes, keyAt, keyBytes);
  }

  #isLater(view: DataView, rowAt: number): boolean {
    const { versions } = this.#parts;
    const revision = getInteger(view, rowAt + 8);
    const lastRevision = versions.modRevisionOf(this.#last);
    return revision === lastRevision
      ? view.getUint32(rowAt + 40) > versions.subOf(this.#last)
      : revision > lastRevision;
  }

  #register(version: number, keySlot: number, location: number): void {
    const { versions, keys } = this.#parts;
    versions.setLocation(version, location);
    keys.setNewest(keySlot, version);
    if (versions.modRevisionOf(version) >= this.#compactRevision) this.#noteChange(version);
    this.#last = version;
    this.#versionCount += 1;
  }

  #noteChange(version: number): void {
    const changed = this.#changed;
    const count = this.#changedCount;
    if (count === changed.length) {
      this.#changed = new Uint32Array(2 * count + 64);
      this.#changed.set(changed);
    }
    this.#changed[count] = version;
    this.#changedCount = count + 1;
  }

  /**
   * Called after a key's last version. The state hash includes only the newest version of each key.
   */
  #endKey(): void {
    const { versions, hash } = this.#parts;
    const last = this.#last;
    if (last === NONE) return;
    if (versions.isDeletion(last)) {
      this.#historyBytes += this.#lastPairBytes;
    } else {
      this.#keyCount += 1;
      this.#payloadBytes += this.#lastPairBytes;
      hash.add(this.#member.of(versions, last, this.#lastKeyBytes));
    }
  }
}

/** Whether a row's revisions and version are below 2^53. */
function hasSafeNumbers(view: DataView, at: number): boolean {
  const high = view.getUint32(at) | view.getUint32(at + 8) | view.getUint32(at + 16);
  return high >>> 21 === 0;
}
