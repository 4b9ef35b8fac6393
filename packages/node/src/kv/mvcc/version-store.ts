import { getRandomValues } from "node:crypto";
import { crc32 } from "node:zlib";
import type { KeyRecord, LeaseId } from "@quorate/wire";
import { ChangeLog } from "./change-log.ts";
import type { HashSeed } from "./key-hash.ts";
import { digestOf, keyHash } from "./key-hash.ts";
import { KeyIndex } from "./key-index.ts";
import type { KeyVisitor } from "./key-order.ts";
import { KeyOrder } from "./key-order.ts";
import { KeyTable } from "./key-table.ts";
import { leaseIdOf, leaseWords } from "../lease-id.ts";
import type { StateHash } from "../state-hash.ts";
import { ValueSlabs } from "../memory/value-slabs.ts";
import { VersionMember } from "./version-member.ts";
import type { VersionTotals } from "./version-restorer.ts";
import { VersionRestorer } from "./version-restorer.ts";
import type { VersionFields } from "./version-table.ts";
import { NONE, VersionTable } from "./version-table.ts";

const NO_BYTES: Uint8Array = new Uint8Array(0);

/** A moment in the store: behind the first `sub` changes of `revision`. Infinity: behind all of them. */
export interface Moment {
  readonly revision: number;
  readonly sub: number;
}

/** One change: the `sub`-th of its revision. */
export interface Change extends Moment {
  readonly lease: LeaseId | null;
}

interface Pair {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** A log of shorter keys and values takes much more memory, and time at a start, than its bytes say. */
const LONG_PAIR_BYTES = 1024;

/**
 * Every version of every key since the last compaction, and the newest before it. All of it lies
 * outside the JavaScript heap and grows in parts: a million keys are some thousand objects to the
 * garbage collector. A version never changes, so that a snapshot or a reader of an older revision needs
 * no copy: it only must not be forgotten meanwhile.
 */
export class VersionStore {
  readonly #versions = new VersionTable();
  readonly #values: ValueSlabs = new ValueSlabs({
    locationOf: (version) => this.#versions.locationOf(version),
    moved: (version, location) => this.#versions.setLocation(version, location),
  });
  readonly #keys = new KeyTable();
  readonly #index: KeyIndex = new KeyIndex((slot, key) =>
    this.#values.hasKey(this.#locationOfKey(slot), key),
  );
  readonly #order: KeyOrder = new KeyOrder({
    compare: (slot, key) => this.#values.compareKey(this.#locationOfKey(slot), key),
    keyOf: (slot) => this.#values.keyAt(this.#locationOfKey(slot)),
  });
  readonly #changes = new ChangeLog();
  /** It decides where the index has a key and nothing else: states are equal without it. */
  readonly #seed: HashSeed = newSeed();
  readonly #hash: StateHash;
  readonly #member = new VersionMember();
  #keyCount = 0;
  #payloadBytes = 0;
  #historyBytes = 0;
  #forgottenBytes = 0;
  #grownBytes = 0;
  #compactRevision = -1;
  /** Cache of {@link pinnedBytes} for the present compactRevision. */
  #pinnedBytes: number | null = null;
  /** Somebody reads older versions: none is forgotten until they are done. */
  #readers = 0;

  /** @param hash follows every change of the newest versions. */
  constructor(hash: StateHash) {
    this.#hash = hash;
  }

  /** Keys that exist. */
  get keyCount(): number {
    return this.#keyCount;
  }

  /** Bytes of the keys that exist, and of their values. */
  get payloadBytes(): number {
    return this.#payloadBytes;
  }

  /** Bytes of what keys held before, as far as it is not forgotten. */
  get historyBytes(): number {
    return this.#historyBytes;
  }

  /**
   * The part of the history that only the changes of {@link compactRevision} keep: the values that they
   * replaced and the keys that they deleted. No read can reach it, but the sweep stops before those
   * changes, because a watch may still begin with them. The next compaction frees it.
   */
  get pinnedBytes(): number {
    this.#pinnedBytes ??= this.#countPinnedBytes();
    return this.#pinnedBytes;
  }

  /** Bytes of history that it has had, the forgotten ones too. */
  get supersededBytes(): number {
    return this.#historyBytes + this.#forgottenBytes;
  }

  /** The oldest revision that can be read; -1: nothing was ever forgotten. */
  get compactRevision(): number {
    return this.#compactRevision;
  }

  /** The changes of the revisions from {@link compactRevision} on. */
  get changes(): Pick<ChangeLog, "start" | "end" | "placeOf" | "revisionAt" | "versionAt"> {
    return this.#changes;
  }

  /** Memory outside the JavaScript heap. */
  get reservedBytes(): number {
    const parts = [
      this.#versions,
      this.#values,
      this.#keys,
      this.#index,
      this.#order,
      this.#changes,
    ];
    return parts.reduce((sum, { reservedBytes }) => sum + reservedBytes, 0);
  }

  /** What large values share with entries of the log since {@link noteSnapshot}, in bytes. */
  get borrowedBytes(): number {
    return this.#values.borrowedBytes;
  }

  /** How many more bytes of long pairs it holds than at {@link noteSnapshot}, or when it was restored. */
  get grownBytes(): number {
    return Math.max(0, this.#grownBytes);
  }

  /** A snapshot of all that it holds is about to take the place of the log. */
  noteSnapshot(): void {
    this.#values.forgetLenders();
    this.#grownBytes = 0;
  }

  /** The newest version of `key`, or {@link NONE} where the key does not exist. */
  find(key: Uint8Array): number {
    const slot = this.#index.find(key, keyHash(this.#seed, key));
    if (slot === NONE) return NONE;
    const version = this.#keys.newestOf(slot);
    return this.#versions.isDeletion(version) ? NONE : version;
  }

  /** The version of `key` at `moment`, or {@link NONE}. */
  findAt(key: Uint8Array, moment: Moment): number {
    const slot = this.#index.find(key, keyHash(this.#seed, key));
    return slot === NONE ? NONE : this.versionAt(slot, moment);
  }

  /** The version that the key in `slot` had at `moment`, or {@link NONE} where it did not exist. */
  versionAt(slot: number, { revision, sub }: Moment): number {
    const versions = this.#versions;
    for (let at = this.#keys.newestOf(slot); at !== NONE; at = versions.previousOf(at)) {
      const changed = versions.modRevisionOf(at);
      if (changed < revision || (changed === revision && versions.subOf(at) < sub)) {
        return versions.isDeletion(at) ? NONE : at;
      }
    }
    return NONE;
  }

  /** The newest version of the key in `slot`: it may be its deletion. */
  newestOf(slot: number): number {
    return this.#keys.newestOf(slot);
  }

  /**
   * What the key was before the revision of `version`; {@link NONE} where that created the key, or
   * where it is forgotten.
   */
  beforeRevisionOf(version: number): number {
    const { version: count, modRevision: revision, keySlot } = this.#versions.fieldsOf(version);
    if (count === 1 || revision <= this.#compactRevision) return NONE;
    return this.versionAt(keySlot, { revision, sub: 0 });
  }

  /** The version before `version` for whoever copies all that is there, or {@link NONE}. */
  olderOf(version: number): number {
    return this.#versions.previousOf(version);
  }

  /** Whether the key in `slot` comes before `key`. */
  isBelow(slot: number, key: Uint8Array): boolean {
    return this.#values.compareKey(this.#locationOfKey(slot), key) < 0;
  }

  /** Visits the slots of keys from `key` on, deleted ones that are not forgotten among them. */
  visitFrom(key: Uint8Array, visit: KeyVisitor): void {
    this.#order.visitFrom(key, visit);
  }

  /** Visits them below `key` (null: all), downwards. */
  visitBelow(key: Uint8Array | null, visit: KeyVisitor): void {
    this.#order.visitBelow(key, visit);
  }

  fieldsOf(version: number): VersionFields {
    return this.#versions.fieldsOf(version);
  }

  /** Whether the key goes with a lease. */
  hasLease(version: number): boolean {
    return this.#versions.hasLease(version);
  }

  /** A view: it holds until the next change of the store. */
  keyOf(version: number): Uint8Array {
    return this.#values.keyAt(this.#versions.locationOf(version));
  }

  keyDigestOf(version: number): number {
    return this.#versions.keyDigestOf(version);
  }

  modRevisionOf(version: number): number {
    return this.#versions.modRevisionOf(version);
  }

  /** Whether `version` is the deletion of its key. */
  isDeletion(version: number): boolean {
    return this.#versions.isDeletion(version);
  }

  /** The key with the value behind it: one view, for whoever copies both. */
  pairOf(version: number): Uint8Array {
    return this.#values.pairAt(this.#versions.locationOf(version));
  }

  keyBytesOf(version: number): number {
    return this.#values.keyBytesAt(this.#versions.locationOf(version));
  }

  /** The value: a view, as that of the key. */
  viewOf(version: number): Uint8Array {
    return this.#values.viewAt(this.#versions.locationOf(version));
  }

  /** Bytes of the key and value of `version`. */
  bytesOf(version: number): number {
    return this.#values.pairBytesAt(this.#versions.locationOf(version));
  }

  /**
   * The value of `version`: it stays as it is, whatever becomes of the key, and nobody may change it. A
   * large one is not copied.
   */
  valueOf(version: number): Uint8Array {
    return this.#values.lastingAt(this.#versions.locationOf(version));
  }

  /** What `version` is, to be kept: see {@link valueOf}. */
  recordOf(version: number, isValueWanted = true): KeyRecord {
    const fields = this.#versions.fieldsOf(version);
    const { createRevision, modRevision, version: count } = fields;
    return {
      key: this.keyOf(version).slice(),
      createRevision,
      modRevision,
      version: count,
      value: isValueWanted ? this.valueOf(version) : NO_BYTES,
      lease: leaseIdOf(fields),
    };
  }

  /** Sets `key` to a copy of `value`; returns whether the key is new. */
  put(key: Uint8Array, value: Uint8Array, { revision, sub, lease }: Change): boolean {
    const versions = this.#versions;
    const hash = keyHash(this.#seed, key);
    const slot = this.#index.find(key, hash);
    const newest = slot === NONE ? NONE : this.#keys.newestOf(slot);
    const isNew = newest === NONE || versions.isDeletion(newest);
    const { leaseHigh, leaseLow } = leaseWords(lease);
    const keySlot = slot === NONE ? this.#keys.take() : slot;
    this.#add({ key, value }, newest, {
      createRevision: isNew ? revision : versions.createRevisionOf(newest),
      modRevision: revision,
      version: isNew ? 1 : versions.countOf(newest) + 1,
      valueCrc: crc32(value),
      keyDigest: newest === NONE ? digestOf(key) : versions.keyDigestOf(newest),
      keySlot,
      leaseHigh,
      leaseLow,
      sub,
    });
    if (slot === NONE) {
      this.#index.add(keySlot, hash);
      this.#order.add(keySlot, key);
    }
    return isNew;
  }

  /** Deletes a key that exists, whose newest version is `version`. */
  delete(version: number, { revision, sub }: Moment): void {
    const key = this.keyOf(version);
    this.#add({ key, value: NO_BYTES }, version, {
      createRevision: 0,
      modRevision: revision,
      version: 0,
      valueCrc: 0,
      keyDigest: this.#versions.keyDigestOf(version),
      keySlot: this.#versions.keySlotOf(version),
      leaseHigh: 0,
      leaseLow: 0,
      sub,
    });
  }

  /** Takes the versions of a snapshot into the store, which is empty: about so many keys are to come. */
  beginRestore(compactRevision: number, keys: number): VersionRestorer {
    this.#compactRevision = compactRevision;
    const parts = {
      versions: this.#versions,
      values: this.#values,
      keys: this.#keys,
      index: this.#index,
      order: this.#order,
      changes: this.#changes,
      seed: this.#seed,
      hash: this.#hash,
    };
    return new VersionRestorer(parts, compactRevision, keys);
  }

  /** All versions of the snapshot are there. */
  endRestore({ keyCount, payloadBytes, historyBytes }: VersionTotals): void {
    this.#keyCount = keyCount;
    this.#payloadBytes = payloadBytes;
    this.#historyBytes = historyBytes;
    this.#pinnedBytes = null;
  }

  /** What keys held before `revision` cannot be read any more. {@link sweep} forgets it. */
  compact(revision: number): void {
    this.#compactRevision = revision;
    this.#pinnedBytes = null;
  }

  /** From now on nothing is forgotten, until {@link endReading}. */
  beginReading(): void {
    this.#readers += 1;
  }

  endReading(): void {
    this.#readers -= 1;
  }

  /**
   * Forgets what only so many of the oldest changes keep, and nothing from the place `heldFrom` on.
   * Returns whether there may be more.
   */
  sweep(changesMax: number, heldFrom: number = Infinity): boolean {
    if (this.#readers > 0) return false;
    for (let left = changesMax; left > 0; left--) {
      const { start, end } = this.#changes;
      if (start === end || start >= heldFrom) return false;
      if (this.#changes.revisionAt(start) >= this.#compactRevision) return false;
      this.#forgetBefore(this.#changes.versionAt(start));
      this.#changes.shift();
    }
    return true;
  }

  #countPinnedBytes(): number {
    const changes = this.#changes;
    const pinned = new Set<number>();
    const end = changes.placeOf(this.#compactRevision + 1);
    for (let place = changes.placeOf(this.#compactRevision); place < end; place++) {
      const version = changes.versionAt(place);
      pinned.add(this.#versions.previousOf(version));
      if (this.#versions.isDeletion(version)) pinned.add(version);
    }
    pinned.delete(NONE);
    return [...pinned].reduce((sum, version) => sum + this.bytesOf(version), 0);
  }

  /** Nobody may read what was before `version` any more, nor a deletion that is the end of its key. */
  #forgetBefore(version: number): void {
    const previous = this.#versions.previousOf(version);
    if (previous !== NONE) {
      this.#drop(previous);
      this.#versions.forgetPrevious(version);
    }
    if (!this.#versions.isDeletion(version)) return;
    const slot = this.#versions.keySlotOf(version);
    if (this.#keys.newestOf(slot) !== version) return;
    const key = this.keyOf(version);
    this.#index.remove(slot, keyHash(this.#seed, key));
    this.#order.remove(slot, key);
    this.#keys.free(slot);
    this.#drop(version);
  }

  #drop(version: number): void {
    const location = this.#versions.locationOf(version);
    const bytes = this.#values.pairBytesAt(location);
    this.#historyBytes -= bytes;
    this.#forgottenBytes += bytes;
    if (bytes >= LONG_PAIR_BYTES) this.#grownBytes -= bytes;
    this.#values.free(location);
    this.#versions.free(version);
    this.#values.compactStep();
  }

  /** Makes a version the newest of its key, which follows `newest`, or {@link NONE} where the key is new. */
  #add({ key, value }: Pair, newest: number, fields: VersionFields): void {
    if (newest !== NONE) this.#supersede(newest);
    const version = this.#versions.add(fields, newest);
    this.#versions.setLocation(version, this.#values.store(version, key, value));
    const bytes = key.length + value.length;
    if (bytes >= LONG_PAIR_BYTES) this.#grownBytes += bytes;
    this.#isNewest(version, key.length, value.length);
    this.#changes.push(fields.modRevision, version);
  }

  #isNewest(version: number, keyBytes: number, valueBytes: number): void {
    this.#keys.setNewest(this.#versions.keySlotOf(version), version);
    if (this.#versions.isDeletion(version)) {
      this.#historyBytes += keyBytes;
    } else {
      this.#keyCount += 1;
      this.#payloadBytes += keyBytes + valueBytes;
      this.#hash.add(this.#memberOf(version, keyBytes));
    }
  }

  /** A version is not the newest any more. */
  #supersede(version: number): void {
    if (this.#versions.isDeletion(version)) return;
    const location = this.#versions.locationOf(version);
    const bytes = this.#values.pairBytesAt(location);
    this.#keyCount -= 1;
    this.#payloadBytes -= bytes;
    this.#historyBytes += bytes;
    this.#hash.remove(this.#memberOf(version, bytes - this.#values.lengthAt(location)));
  }

  #memberOf(version: number, keyBytes: number): Float64Array {
    return this.#member.of(this.#versions, version, keyBytes);
  }

  #locationOfKey(slot: number): number {
    return this.#versions.locationOf(this.#keys.newestOf(slot));
  }
}

function newSeed(): HashSeed {
  const [first = 0, second = 0] = getRandomValues(new Int32Array(2));
  return [first, second];
}
