import type { ChangeLog } from "./change-log.ts";
import { pushInOrder } from "./change-order.ts";
import type { HashSeed } from "./key-hash.ts";
import { keyHash } from "./key-hash.ts";
import type { KeyIndex } from "./key-index.ts";
import type { KeyOrder } from "./key-order.ts";
import type { KeyTable } from "./key-table.ts";
import { damaged } from "../encoding/snapshot-error.ts";
import type { ValueSlabs } from "../memory/value-slabs.ts";
import { PAIR_HEADER_BYTES, storedPairBytes } from "../memory/value-slabs.ts";
import type { SingleVersion, RevisionSpan, VersionRun, VersionTotals } from "./version-check.ts";
import type { VersionTable } from "./version-table.ts";
import { NONE } from "./version-table.ts";

/** The components of a version store. All must be empty before a snapshot is restored. */
export interface VersionStoreTables {
  readonly versions: VersionTable;
  readonly values: ValueSlabs;
  readonly keys: KeyTable;
  readonly index: KeyIndex;
  readonly order: KeyOrder;
  readonly changes: ChangeLog;
  readonly seed: HashSeed;
}

/**
 * Fills an empty store with the key versions of a snapshot, after `VersionCheck` has validated
 * them. `VersionCheck` detects duplicate keys and missing changes only through hashes, which a
 * forged file could match. So this class checks for both again, and throws a `KvSnapshotError`. Any
 * other validation belongs in `VersionCheck`, because snapshots are also checked without being
 * restored.
 */
export class VersionRestorer {
  readonly #tables: VersionStoreTables;
  readonly #span: RevisionSpan;
  /** For each version in the current `add` call: where in `values` its key and value were stored. */
  #locations = new Float64Array(0);
  #versionCount = 0;
  #lastVersion = NONE;
  /** The versions that belong in the change log. */
  #changeLogVersions: Uint32Array;
  #changeLogCount = 0;

  /** `keys` is the approximate number of keys to expect. */
  constructor(tables: VersionStoreTables, span: RevisionSpan, keys: number) {
    this.#tables = tables;
    this.#span = span;
    this.#changeLogVersions = new Uint32Array(keys);
    tables.index.reserve(keys);
  }

  /**
   * Adds a run of consecutive versions from the snapshot. `startsKey[i]` is 1 if the run's version
   * `i` is the first version of its key.
   */
  add(run: VersionRun, startsKey: Uint8Array): void {
    const { versions, values, keys, index, order, seed } = this.#tables;
    const { bytes, view, count, rowsAt, rowBytes } = run;
    if (this.#locations.length < count) this.#locations = new Float64Array(count);
    const locations = this.#locations;
    values.storeRun(run, locations);
    let pairAt = run.at;
    for (let at = 0; at < count; at++) {
      const rowAt = rowsAt + at * rowBytes;
      const keyBytes = view.getUint32(pairAt + 4);
      const isFirst = startsKey[at] === 1;
      const keySlot = isFirst ? keys.take() : versions.keySlotOf(this.#lastVersion);
      const version = versions.addRow(run, rowAt, keySlot, isFirst ? NONE : this.#lastVersion);
      this.#register(version, keySlot, locations[at] ?? 0);
      if (isFirst) {
        order.append(keySlot);
        index.addSoon(keySlot, keyHash(seed, bytes, pairAt + PAIR_HEADER_BYTES, keyBytes));
      }
      pairAt += storedPairBytes(keyBytes + view.getUint32(pairAt + 8));
    }
  }

  /** Adds a key's only version. Keys may come in any order. */
  addOnly({ key, value, ...fields }: SingleVersion): void {
    const { index, values, order, keys, seed, versions } = this.#tables;
    const hash = keyHash(seed, key);
    if (index.find(key, hash) !== NONE) throw damaged("a key appears twice");
    const keySlot = keys.take();
    const location = values.store(this.#versionCount, key, value);
    this.#register(versions.add({ ...fields, keySlot }, NONE), keySlot, location);
    index.add(keySlot, hash);
    order.add(keySlot, key);
  }

  /** Call once all versions are added. Rebuilds the change log. */
  finish({ hasGapsAtCompaction }: VersionTotals): void {
    const { versions, changes, index } = this.#tables;
    const { firstRevision, revision } = this.#span;
    index.settle();
    const changeLogVersions = this.#changeLogVersions.subarray(0, this.#changeLogCount);
    if (hasGapsAtCompaction) this.#closeGaps(changeLogVersions);
    if (!pushInOrder(changes, versions, changeLogVersions, [firstRevision, revision])) {
      throw damaged("changes are missing");
    }
  }

  /**
   * The changes within a revision have the sub-revisions 0, 1, 2 and so on. A snapshot from release
   * 0.2.0 may lack some changes of its compacted revision, which leaves gaps in those numbers. This
   * renumbers them, because some releases would refuse to load the next snapshot if it had gaps.
   */
  #closeGaps(changeLogVersions: Uint32Array): void {
    const { versions } = this.#tables;
    const inOrder = changeLogVersions
      .filter((version) => versions.modRevisionOf(version) === this.#span.compactRevision)
      .sort((a, b) => versions.subOf(a) - versions.subOf(b));
    for (const [sub, version] of inOrder.entries()) versions.setSub(version, sub);
  }

  #register(version: number, keySlot: number, location: number): void {
    const { versions, keys } = this.#tables;
    versions.setLocation(version, location);
    keys.setNewest(keySlot, version);
    if (versions.modRevisionOf(version) >= this.#span.compactRevision) this.#noteChange(version);
    this.#lastVersion = version;
    this.#versionCount += 1;
  }

  #noteChange(version: number): void {
    const changeLogVersions = this.#changeLogVersions;
    const count = this.#changeLogCount;
    if (count === changeLogVersions.length) {
      this.#changeLogVersions = new Uint32Array(2 * count + 64);
      this.#changeLogVersions.set(changeLogVersions);
    }
    this.#changeLogVersions[count] = version;
    this.#changeLogCount = count + 1;
  }
}
