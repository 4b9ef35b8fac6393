import { KEY_MAX_BYTES } from "@quorate/wire";
import { getUint64 } from "../encoding/integers.ts";
import { isValidKeySize, isValidValueSize } from "../commands/kv-command.ts";
import type { PairRun } from "../memory/value-slabs.ts";
import { PAIR_HEADER_BYTES, storedPairBytes } from "../memory/value-slabs.ts";
import { damagedSnapshotError } from "../encoding/snapshot-error.ts";
import type { StateHash } from "../primitives/state-hash.ts";
import { SubRevisionCheck } from "./change-number-check.ts";
import { VersionHashInput } from "./version-hash-input.ts";
import { VERSION_OVERHEAD_BYTES } from "./version-pins.ts";
import type { SnapshotRows, VersionFields } from "./version-table.ts";

/**
 * A batch of consecutive key versions from a snapshot, stored in part of a buffer. Each version has
 * a fixed-size metadata row and a key-value pair. `rowsAt` is the offset of the first row. The
 * inherited field `at` is the offset of the first pair.
 */
export interface VersionBatch extends PairRun, SnapshotRows {
  readonly rowsAt: number;
}

/**
 * A key and its value in the oldest snapshot format, which keeps only the newest version of each
 * key. Stores at feature level 1 write that format.
 */
export interface SingleVersion extends Omit<VersionFields, "keySlot"> {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** The revisions that a snapshot covers. */
export interface RevisionSpan {
  readonly compactRevision: number;
  /** The oldest revision whose changes the snapshot may contain. */
  readonly firstRevision: number;
  readonly revision: number;
}

export interface VersionTotals {
  readonly keyCount: number;
  /** The bytes of the current keys and values, without their older versions. */
  readonly payloadBytes: number;
  readonly oldVersionBytes: number;
  readonly deletionBytes: number;
  /**
   * The total size of the puts at or after the compact revision: their keys and values, plus
   * `VERSION_OVERHEAD_BYTES` for each put.
   */
  readonly putBytes: number;
  /**
   * Whether the snapshot contains only some of the changes that were made at revision
   * `compactRevision`. See {@link SubRevisionCheck.hasGapsInCompactRevision}.
   */
  readonly hasGapsAtCompaction: boolean;
}

const OUT_OF_ORDER = "the keys and their versions are out of order";

/**
 * Validates a snapshot's key versions as they are read, and adds the newest version of each key to
 * the state hash. To save memory, it remembers only the most recent key. Its methods throw a
 * `KvSnapshotError` if the snapshot is invalid.
 */
export class VersionCheck {
  readonly #hash: StateHash;
  readonly #compactRevision: number;
  readonly #subRevisionCheck: SubRevisionCheck;
  readonly #hashInput = new VersionHashInput();
  readonly #lastKey = new Uint8Array(KEY_MAX_BYTES);
  #lastKeyLength = 0;
  #lastPairBytes = 0;
  #lastRevision = 0;
  #lastSubRevision = 0;
  /**
   * The numbers that represent the most recently read version in the state hash, or null if that
   * version is a deletion.
   */
  #lastHashInput: Float64Array | null = null;
  #isFirstOfKey = new Uint8Array(0);
  #versionCount = 0;
  #keyCount = 0;
  #payloadBytes = 0;
  #totalBytes = 0;
  #deletionBytes = 0;
  #putBytes = 0;

  constructor(hash: StateHash, { compactRevision, firstRevision, revision }: RevisionSpan) {
    this.#hash = hash;
    this.#compactRevision = compactRevision;
    this.#subRevisionCheck = new SubRevisionCheck(firstRevision, revision, compactRevision);
  }

  /**
   * Validates a batch of versions, which must be sorted by key and then oldest first. Returns one
   * flag per version: 1 if it is the first version of its key, otherwise 0. The next call
   * overwrites the returned array.
   */
  add(batch: VersionBatch): Uint8Array {
    const { bytes, view, count, rowsAt, rowBytes, at, end } = batch;
    if (this.#isFirstOfKey.length < count) this.#isFirstOfKey = new Uint8Array(count);
    let pairOffset = at;
    for (let rowIndex = 0; rowIndex < count; rowIndex++) {
      const rowOffset = rowsAt + rowIndex * rowBytes;
      if (!this.#isValidPair(view, pairOffset, end) || !hasSafeNumbers(view, rowOffset)) {
        throw damagedSnapshotError("a version is malformed");
      }
      const keyBytes = view.getUint32(pairOffset + 4);
      const pairBytes = keyBytes + view.getUint32(pairOffset + 8);
      const revision = getUint64(view, rowOffset + 8);
      const subRevision = view.getUint32(rowOffset + 40);
      const isNewKey = this.#advanceToKey(bytes, pairOffset + PAIR_HEADER_BYTES, keyBytes);
      if (isNewKey) this.#endKey();
      else if (!this.#isAfterLastVersion(revision, subRevision)) {
        throw damagedSnapshotError(OUT_OF_ORDER);
      }
      this.#isFirstOfKey[rowIndex] = isNewKey ? 1 : 0;
      const isDeletion = getUint64(view, rowOffset + 16) === 0;
      this.#lastHashInput = isDeletion
        ? null
        : this.#hashInput.fromSnapshotRow(batch, rowOffset, keyBytes);
      this.#recordVersion(revision, subRevision, pairBytes);
      pairOffset += storedPairBytes(pairBytes);
    }
    if (pairOffset !== end) throw damagedSnapshotError("a version is malformed");
    return this.#isFirstOfKey;
  }

  /**
   * Adds a key's only version. Keys may come in any order. A duplicate key is detected later,
   * because it changes the state hash.
   */
  addSingleVersionKey(version: SingleVersion): void {
    const { key, value, modRevision } = version;
    this.#endKey();
    this.#lastHashInput =
      version.version === 0 ? null : this.#hashInput.fromFields(version, key.length);
    this.#recordVersion(modRevision, 0, key.length + value.length);
  }

  /** Call after the last version. */
  finish(): VersionTotals {
    this.#endKey();
    if (!this.#subRevisionCheck.isComplete) throw damagedSnapshotError("changes are missing");
    return {
      keyCount: this.#keyCount,
      payloadBytes: this.#payloadBytes,
      oldVersionBytes: this.#totalBytes - this.#payloadBytes,
      deletionBytes: this.#deletionBytes,
      putBytes: this.#putBytes,
      hasGapsAtCompaction: this.#subRevisionCheck.hasGapsInCompactRevision,
    };
  }

  #isValidPair(view: DataView, pairOffset: number, end: number): boolean {
    if (pairOffset + PAIR_HEADER_BYTES > end || view.getUint32(pairOffset) !== this.#versionCount) {
      return false;
    }
    const keyBytes = view.getUint32(pairOffset + 4);
    const valueBytes = view.getUint32(pairOffset + 8);
    return (
      isValidKeySize(keyBytes) &&
      isValidValueSize(valueBytes) &&
      pairOffset + storedPairBytes(keyBytes + valueBytes) <= end
    );
  }

  /**
   * Checks that this key is in order, and stores it as `#lastKey`. Returns whether it differs from
   * the previous key.
   */
  #advanceToKey(bytes: Uint8Array, keyOffset: number, keyBytes: number): boolean {
    const last = this.#lastKey;
    const shorterKeyBytes = Math.min(keyBytes, this.#lastKeyLength);
    let at = 0;
    while (at < shorterKeyBytes && last[at] === bytes[keyOffset + at]) at++;
    const order =
      at < shorterKeyBytes
        ? (bytes[keyOffset + at] ?? 0) - (last[at] ?? 0)
        : keyBytes - this.#lastKeyLength;
    if (order < 0) throw damagedSnapshotError(OUT_OF_ORDER);
    for (; at < keyBytes; at++) last[at] = bytes[keyOffset + at] ?? 0;
    this.#lastKeyLength = keyBytes;
    return order > 0;
  }

  #isAfterLastVersion(revision: number, subRevision: number): boolean {
    return revision === this.#lastRevision
      ? subRevision > this.#lastSubRevision
      : revision > this.#lastRevision;
  }

  #recordVersion(revision: number, subRevision: number, pairBytes: number): void {
    if (revision >= this.#compactRevision && !this.#subRevisionCheck.add(revision, subRevision)) {
      throw damagedSnapshotError(
        `it has a change of revision ${revision}, which it does not cover`,
      );
    }
    this.#lastRevision = revision;
    this.#lastSubRevision = subRevision;
    this.#lastPairBytes = pairBytes;
    this.#totalBytes += pairBytes;
    if (this.#lastHashInput === null) this.#deletionBytes += pairBytes;
    else if (revision >= this.#compactRevision) {
      this.#putBytes += pairBytes + VERSION_OVERHEAD_BYTES;
    }
    this.#versionCount += 1;
  }

  /**
   * Call after all versions of a key have been read. Adds the key's newest version to the state
   * hash, unless that version is a deletion.
   */
  #endKey(): void {
    if (this.#lastHashInput === null) return;
    this.#keyCount += 1;
    this.#payloadBytes += this.#lastPairBytes;
    this.#hash.add(this.#lastHashInput);
    this.#lastHashInput = null;
  }
}

/**
 * Whether the row's two revisions and its version number are all below 2^53, and so are safe
 * JavaScript integers.
 */
function hasSafeNumbers(view: DataView, rowOffset: number): boolean {
  const highWords =
    view.getUint32(rowOffset) | view.getUint32(rowOffset + 8) | view.getUint32(rowOffset + 16);
  return highWords >>> 21 === 0;
}
