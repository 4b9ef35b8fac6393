import { COMPARE_LOOP_MAX_BYTES } from "../primitives/compare-bytes.ts";
import { copyShared, isLasting } from "@quorate/wire";
import { assert } from "../../raft/index.ts";
import { allocateSlab, reportUnreferenced } from "./dropped-memory.ts";

/**
 * Size of a slab, a buffer that holds key-value pairs. A pair's location is `slab.number *
 * SLAB_BYTES + offset`.
 */
export const SLAB_BYTES: number = 1024 * 1024;
/** A key-value pair larger than this, including its header, gets its own slab of exactly its size. */
const SMALL_PAIR_MAX_BYTES = 64 * 1024;
/** The first slab is small, because a small store needs no more. */
const FIRST_SLAB_BYTES = SMALL_PAIR_MAX_BYTES;
/**
 * Size of the header before each pair, in slabs and in snapshots. It has three u32 fields: the
 * slot, the key's length and the value's length. A slot is the numeric id of the record that owns
 * the pair.
 */
export const PAIR_HEADER_BYTES = 12;
/** Number of empty slabs that are kept for reuse. */
const SPARE_SLABS_MAX = 4;
/**
 * A large store may keep more empty slabs, up to this fraction of its memory, because it frees many
 * slabs at a time.
 */
const SPARE_MEMORY_FRACTION = 1 / 32;
/**
 * A slab is compacted once its live pairs are down to this share. Under random overwrites, a half
 * leaves 28 % of all slabs dead, and moves one byte for each that it frees. Three quarters leave
 * 13 %, and move three. That is only worth it above `DEAD_BYTES_TOLERATED`.
 */
const LOOSE_LIVE_FRACTION = 1 / 2;
const TIGHT_LIVE_FRACTION = 3 / 4;
const DEAD_BYTES_TOLERATED = 32 * 1024 * 1024;
/** One compaction step examines at most this many key-value pairs. */
const COMPACTION_STEP_MAX_PAIRS = 16;
/** A compaction step ends once it has copied this many bytes. */
const COMPACTION_STEP_MAX_BYTES = 32 * 1024;
/** The smallest value that counts in {@link ValueSlabs.bulkyBytes}. */
const BULKY_VALUE_MIN_BYTES = 4 * 1024;

/**
 * A run of `count` consecutive key-value pairs, in the same format as in a slab. The pairs occupy
 * `bytes` from the offset `at` to the offset `end`.
 */
export interface PairRun {
  readonly bytes: Uint8Array;
  /** A view of the same buffer, from its start. */
  readonly view: DataView;
  readonly at: number;
  readonly end: number;
  readonly count: number;
}

/**
 * The table that knows where each slot's pair is stored. Compaction calls `locationOf` to find out
 * whether a pair is still live, and `moved` after it has moved a pair.
 */
export interface SlabOwner {
  locationOf(slot: number): number;
  moved(slot: number, location: number): void;
}

interface Slab {
  readonly number: number;
  readonly bytes: Uint8Array;
  readonly view: DataView;
  /** Whether it holds many pairs. Otherwise it holds one, and its memory is never reused. */
  readonly holdsManyPairs: boolean;
  /** Offset for the next pair. */
  end: number;
  /** Size of the live pairs, including their headers. */
  liveBytes: number;
  isQueuedForCompaction: boolean;
  /**
   * Null unless the slab's only pair has a borrowed value, which stays in the buffer of its Raft log
   * entry. This field is then a view of that value, and `bytes` holds only the header and the key.
   */
  borrowedValue: Uint8Array | null;
}

/**
 * Stores keys and values in slabs outside the JavaScript heap, so the garbage collector sees one
 * object per MiB. In the daemon the slabs are SharedArrayBuffers, although only one thread uses
 * them. The reason is that V8 counts ordinary ArrayBuffers as heap growth, so a growing store would
 * trigger a collection every 10 MiB.
 * Pairs are appended, never overwritten, and addressed by a number (their location). Once enough of a
 * slab's bytes belong to freed (dead) pairs, the slab is compacted in small steps: its live pairs
 * move to the end of the newest slab.
 *
 * A value that fills a large buffer is borrowed. Any other is copied, or it would keep its neighbours
 * in memory after the log has evicted their entry.
 */
export class ValueSlabs {
  readonly #owner: SlabOwner;
  readonly #slabs: (Slab | null)[] = [];
  readonly #freeSlabNumbers: number[] = [];
  readonly #spareBuffers: ArrayBufferLike[] = [];
  /**
   * Slabs with much garbage, in the order of compaction. A slab that has no live pairs left
   * when its turn comes is simply released.
   */
  readonly #compactionQueue: Slab[] = [];
  #compactionOffset = 0;
  #currentSlab: Slab | null = null;
  #reservedBytes = 0;
  /** Size of the freed or moved pairs in the slabs that are in use. */
  #deadBytes = 0;
  /** The slabs whose borrowed pairs are included in {@link borrowedBytes}. */
  #borrowingSlabs = new Set<Slab>();
  #borrowedBytes = 0;
  #bulkyBytes = 0;
  #entryData: Uint8Array | null = null;

  constructor(owner: SlabOwner) {
    this.#owner = owner;
  }

  /** Total memory of the slabs in use, including their freed pairs and unfilled space. */
  get reservedBytes(): number {
    return this.#reservedBytes;
  }

  /**
   * Size of the live pairs that are borrowed: they point into a log entry's buffer instead of being
   * copied. Counts only the pairs stored since the last call of {@link resetBorrowedBytes}.
   */
  get borrowedBytes(): number {
    return this.#borrowedBytes;
  }

  /** Size of the pairs with values of a few KiB that were copied since then, live or not. */
  get bulkyBytes(): number {
    return this.#bulkyBytes;
  }

  /** Resets {@link borrowedBytes} and {@link bulkyBytes}. Call this when a snapshot begins. */
  resetBorrowedBytes(): void {
    this.#borrowingSlabs = new Set();
    this.#borrowedBytes = 0;
    this.#bulkyBytes = 0;
  }

  /** Lets {@link store} borrow from the entry that is being applied. */
  beginEntry(data: Uint8Array): void {
    this.#entryData = data;
  }

  /** Stores the key and value of the record in `slot`, and returns their location. */
  store(slot: number, key: Uint8Array, value: Uint8Array): number {
    if (value.length >= BULKY_VALUE_MIN_BYTES && value.buffer === this.#entryData?.buffer) {
      if (isLasting(value)) return this.#borrow(slot, key, value);
      this.#bulkyBytes += key.length + value.length;
    }
    return this.#copy(slot, key, value);
  }

  #copy(slot: number, key: Uint8Array, value: Uint8Array): number {
    const slab = this.#slabWithRoomFor(storedPairBytes(key.length + value.length));
    const at = slab.end + PAIR_HEADER_BYTES;
    slab.bytes.set(key, at);
    copyShared(value, slab.bytes, at + key.length);
    return this.#addHeader(slab, slot, key.length, value.length);
  }

  /** Copies validated pairs, and writes their locations to `locations`. */
  storeRun(run: PairRun, locations: Float64Array): void {
    const { view, count } = run;
    /** Start of the pairs that are not copied yet. They go into `slab` in one copy. */
    let uncopiedStart = run.at;
    let slab: Slab | null = null;
    let at = uncopiedStart;
    for (let pair = 0; pair < count; pair++) {
      const size = storedPairBytes(view.getUint32(at + 4) + view.getUint32(at + 8));
      const canShareSlab = slab?.holdsManyPairs === true && size <= SMALL_PAIR_MAX_BYTES;
      if (
        slab === null ||
        !canShareSlab ||
        slab.end + at + size - uncopiedStart > slab.bytes.length
      ) {
        if (slab !== null) append(slab, run, uncopiedStart, at);
        uncopiedStart = at;
        slab = this.#slabWithRoomFor(size);
      }
      locations[pair] = slab.number * SLAB_BYTES + slab.end + at - uncopiedStart;
      at += size;
    }
    if (slab !== null) append(slab, run, uncopiedStart, at);
  }

  /** Length of the value at `location`, in bytes. */
  valueLengthAt(location: number): number {
    return this.#slabAt(location).view.getUint32((location % SLAB_BYTES) + 8);
  }

  /** A view of the value at `location`, valid until any value changes. */
  valueViewAt(location: number): Uint8Array {
    const slab = this.#slabAt(location);
    if (slab.borrowedValue !== null) return slab.borrowedValue;
    const offset = location % SLAB_BYTES;
    const start = offset + PAIR_HEADER_BYTES + slab.view.getUint32(offset + 4);
    return slab.bytes.subarray(start, start + slab.view.getUint32(offset + 8));
  }

  /**
   * The value at `location`, valid even after the pair is moved or freed. A large value is returned
   * without copying, so the caller must not modify the result.
   */
  stableValueAt(location: number): Uint8Array {
    const value = this.valueViewAt(location);
    // A view of a larger buffer would keep more memory alive than its reader is charged for.
    if (!this.#slabAt(location).holdsManyPairs) return value;
    // Allocate from Node's Buffer pool. For a small value, a separate allocation would cost more
    // than the rest of the read.
    const { buffer, byteOffset } = Buffer.allocUnsafe(value.length);
    const copy = new Uint8Array(buffer, byteOffset, value.length);
    copyShared(value, copy, 0);
    return copy;
  }

  /**
   * Copies the key at `location` into `target`, at the offset `at`, and also its value if `byteCount`
   * includes that. No intermediate subarray is created, because that would cost as much as the copy.
   */
  copyPair(location: number, byteCount: number, target: Uint8Array, at: number): void {
    const slab = this.#slabAt(location);
    const start = (location % SLAB_BYTES) + PAIR_HEADER_BYTES;
    const ownBytes = slab.borrowedValue === null ? byteCount : this.keyLengthAt(location);
    (Buffer.prototype as Buffer).copy.call(slab.bytes, target, at, start, start + ownBytes);
    if (slab.borrowedValue === null || byteCount === ownBytes) return;
    copyShared(slab.borrowedValue, target, at + ownBytes);
  }

  keyLengthAt(location: number): number {
    return this.#slabAt(location).view.getUint32((location % SLAB_BYTES) + 4);
  }

  /** A view of the key at `location`, valid until the next change. */
  keyAt(location: number): Uint8Array {
    const slab = this.#slabAt(location);
    const offset = location % SLAB_BYTES;
    const start = offset + PAIR_HEADER_BYTES;
    return slab.bytes.subarray(start, start + slab.view.getUint32(offset + 4));
  }

  /** Whether the key at `location` is `key`. */
  keyEquals(location: number, key: Uint8Array): boolean {
    const { bytes, view } = this.#slabAt(location);
    const offset = location % SLAB_BYTES;
    if (view.getUint32(offset + 4) !== key.length) return false;
    if (key.length > COMPARE_LOOP_MAX_BYTES) return this.compareKey(location, key) === 0;
    const start = offset + PAIR_HEADER_BYTES;
    for (let at = 0; at < key.length; at++) if (bytes[start + at] !== key[at]) return false;
    return true;
  }

  /**
   * Compares the key at `location` with `key` bytewise, and returns a negative number, 0 or a
   * positive number. To compare with only part of `key`, pass that part's offset as `from` and its
   * length as `keyBytes`.
   */
  compareKey(location: number, key: Uint8Array, from = 0, keyBytes: number = key.length): number {
    const { bytes, view } = this.#slabAt(location);
    const offset = location % SLAB_BYTES;
    const length = view.getUint32(offset + 4);
    const start = offset + PAIR_HEADER_BYTES;
    const commonLength = Math.min(length, keyBytes);
    if (commonLength > COMPARE_LOOP_MAX_BYTES) {
      const other = keyBytes === key.length ? key : key.subarray(from, from + keyBytes);
      return Buffer.compare(bytes.subarray(start, start + length), other);
    }
    for (let at = 0; at < commonLength; at++) {
      const difference = (bytes[start + at] ?? 0) - (key[from + at] ?? 0);
      if (difference !== 0) return difference;
    }
    return length - keyBytes;
  }

  /** Combined length of the key and value at `location`, in bytes. */
  pairBytesAt(location: number): number {
    const { view } = this.#slabAt(location);
    const offset = location % SLAB_BYTES;
    return view.getUint32(offset + 4) + view.getUint32(offset + 8);
  }

  free(location: number): void {
    const slab = this.#slabAt(location);
    this.#markDead(slab, sizeAt(slab, location % SLAB_BYTES));
    if (slab !== this.#currentSlab) this.#releaseOrQueueCompaction(slab);
  }

  /** Drops every slab, and the log entries that they borrow from. No location is valid afterwards. */
  discard(): void {
    this.#slabs.length = 0;
    this.#spareBuffers.length = 0;
    this.#compactionQueue.length = 0;
    this.#borrowingSlabs.clear();
    this.#currentSlab = null;
    this.#entryData = null;
    this.#reservedBytes = 0;
  }

  /** Does one bounded step of compaction, if any is due. Locations may change. */
  compactStep(): void {
    const [slab] = this.#compactionQueue;
    if (slab === undefined) return;
    let bytesLeft = COMPACTION_STEP_MAX_BYTES;
    for (
      let pairsLeft = COMPACTION_STEP_MAX_PAIRS;
      pairsLeft > 0 && bytesLeft > 0 && slab.liveBytes > 0;
      pairsLeft--
    ) {
      const offset = this.#compactionOffset;
      assert(offset < slab.end, "a slab has fewer live bytes than were counted");
      const slot = slab.view.getUint32(offset);
      const size = sizeAt(slab, offset);
      const location = slab.number * SLAB_BYTES + offset;
      this.#compactionOffset += size;
      if (this.#owner.locationOf(slot) !== location) continue;
      this.#movePair(slab, offset, size);
      this.#markDead(slab, size);
      bytesLeft -= size;
    }
    if (slab.liveBytes > 0) return;
    this.#compactionQueue.shift();
    this.#compactionOffset = 0;
    this.#release(slab);
  }

  #markDead(slab: Slab, bytes: number): void {
    slab.liveBytes -= bytes;
    this.#deadBytes += bytes;
  }

  /** Copies a pair with its header, and without the views that would cost more than the copy. */
  #movePair(source: Slab, offset: number, size: number): void {
    const target = this.#slabWithRoomFor(size);
    const at = target.end;
    (Buffer.prototype as Buffer).copy.call(source.bytes, target.bytes, at, offset, offset + size);
    target.end += size;
    target.liveBytes += size;
    this.#owner.moved(source.view.getUint32(offset), target.number * SLAB_BYTES + at);
  }

  #borrow(slot: number, key: Uint8Array, value: Uint8Array): number {
    const slab = this.#addSlab(allocateSlab(storedPairBytes(key.length)), false);
    slab.bytes.set(key, PAIR_HEADER_BYTES);
    slab.borrowedValue = new Uint8Array(value.buffer, value.byteOffset, value.length);
    this.#borrowingSlabs.add(slab);
    this.#borrowedBytes += key.length + value.length;
    this.#reservedBytes += value.length;
    return this.#addHeader(slab, slot, key.length, value.length);
  }

  /** Writes the header of the pair at the end of `slab`, and returns its location. */
  #addHeader(slab: Slab, slot: number, keyBytes: number, valueBytes: number): number {
    const offset = slab.end;
    slab.view.setUint32(offset, slot);
    slab.view.setUint32(offset + 4, keyBytes);
    slab.view.setUint32(offset + 8, valueBytes);
    const size = storedPairBytes(keyBytes + valueBytes);
    slab.end += size;
    slab.liveBytes += size;
    return slab.number * SLAB_BYTES + offset;
  }

  #slabWithRoomFor(size: number): Slab {
    if (size > SMALL_PAIR_MAX_BYTES) return this.#addSlab(allocateSlab(size), false);
    const current = this.#currentSlab;
    if (current !== null && current.end + size <= current.bytes.length) return current;
    const buffer = current === null ? allocateSlab(FIRST_SLAB_BYTES) : this.#emptyBuffer();
    const next = this.#addSlab(buffer, true);
    this.#currentSlab = next;
    if (current !== null) this.#releaseOrQueueCompaction(current);
    return next;
  }

  #emptyBuffer(): ArrayBufferLike {
    return this.#spareBuffers.pop() ?? allocateSlab(SLAB_BYTES);
  }

  #addSlab(buffer: ArrayBufferLike, holdsManyPairs: boolean): Slab {
    const number = this.#freeSlabNumbers.pop() ?? this.#slabs.length;
    const bytes = new Uint8Array(buffer);
    const view = new DataView(buffer);
    const slab: Slab = {
      number,
      bytes,
      view,
      holdsManyPairs,
      end: 0,
      liveBytes: 0,
      isQueuedForCompaction: false,
      borrowedValue: null,
    };
    this.#slabs[number] = slab;
    this.#reservedBytes += buffer.byteLength;
    return slab;
  }

  /**
   * Releases a slab if it has no live pairs, or queues it for compaction if enough of it is dead. The
   * slab must not be the one that is still being appended to.
   */
  #releaseOrQueueCompaction(slab: Slab): void {
    const fraction =
      this.#deadBytes > DEAD_BYTES_TOLERATED ? TIGHT_LIVE_FRACTION : LOOSE_LIVE_FRACTION;
    if (slab.isQueuedForCompaction || slab.liveBytes > slab.end * fraction) return;
    if (slab.liveBytes === 0) {
      this.#release(slab);
    } else {
      slab.isQueuedForCompaction = true;
      this.#compactionQueue.push(slab);
    }
  }

  #release(slab: Slab): void {
    this.#slabs[slab.number] = null;
    this.#deadBytes -= slab.end - slab.liveBytes;
    this.#freeSlabNumbers.push(slab.number);
    const borrowedBytes = slab.borrowedValue?.length ?? 0;
    if (slab.borrowedValue !== null) {
      const pairBytes = slab.view.getUint32(4) + borrowedBytes;
      if (this.#borrowingSlabs.delete(slab)) this.#borrowedBytes -= pairBytes;
      slab.borrowedValue = null;
    }
    this.#reservedBytes -= slab.bytes.byteLength + borrowedBytes;
    const isReusable = slab.holdsManyPairs && slab.bytes.byteLength === SLAB_BYTES;
    if (isReusable) this.#spareBuffers.push(slab.bytes.buffer);
    else reportUnreferenced(slab.bytes.byteLength + borrowedBytes);
    const sparesMax = Math.max(
      SPARE_SLABS_MAX,
      (SPARE_MEMORY_FRACTION * this.#reservedBytes) / SLAB_BYTES,
    );
    reportUnreferenced(this.#spareBuffers.splice(sparesMax).length * SLAB_BYTES);
  }

  #slabAt(location: number): Slab {
    const slab = this.#slabs[Math.floor(location / SLAB_BYTES)];
    assert(slab !== undefined && slab !== null, "no slab has this number");
    return slab;
  }
}

/** Copies pairs to the end of a slab. They must fit. */
function append(slab: Slab, { bytes }: PairRun, from: number, to: number): void {
  copyShared(bytes.subarray(from, to), slab.bytes, slab.end);
  slab.end += to - from;
  slab.liveBytes += to - from;
}

/** The size of a stored pair, including its header. */
export function storedPairBytes(pairBytes: number): number {
  // Padding to four bytes keeps every header aligned.
  return (PAIR_HEADER_BYTES + pairBytes + 3) & ~3;
}

function sizeAt({ view }: Slab, offset: number): number {
  return storedPairBytes(view.getUint32(offset + 4) + view.getUint32(offset + 8));
}
