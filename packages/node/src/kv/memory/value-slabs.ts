import { copyShared, isLasting } from "@quorate/wire";
import { assert } from "../../raft/index.ts";
import { allocateSlab, noteDropped } from "./dropped-memory.ts";
import { isKeySize, isValueSize } from "../commands/kv-command.ts";

/** Size of a slab, and the place of a slab's number in a location. */
export const SLAB_BYTES: number = 1024 * 1024;
/** What needs more than this, header included, has a slab of its own, of its exact size. */
const SHARED_MAX_BYTES = 64 * 1024;
/** The first one, which is all that a small store needs. */
const FIRST_SLAB_BYTES = SHARED_MAX_BYTES;
/** Before each pair, in snapshots too: u32 slot of its record, u32 length of the key, u32 length of the value. */
export const PAIR_HEADER_BYTES = 12;
/** Empty slabs that are kept for the next values instead of given back. */
const SPARES_MAX = 4;
/** A large store keeps this share of its memory instead: it forgets old values many slabs at a time. */
const SPARES_SHARE = 1 / 8;
/** One step of compaction looks at no more values, and copies about no more bytes, than this. */
const STEP_VALUES = 16;
const STEP_BYTES = 32 * 1024;

/** Pairs in a larger buffer, one behind the other as they lie in a slab. */
export interface PairRun {
  readonly bytes: Uint8Array;
  /** Of the same buffer, from its beginning. */
  readonly view: DataView;
  readonly at: number;
  readonly end: number;
  readonly count: number;
}

/** Holds the locations: compaction asks whether a value is still meant, and tells its move. */
export interface SlabOwner {
  locationOf(slot: number): number;
  moved(slot: number, location: number): void;
}

interface Slab {
  readonly number: number;
  readonly bytes: Uint8Array;
  readonly view: DataView;
  /** For many pairs. One that is not belongs to one pair, and its memory is never used again. */
  readonly isShared: boolean;
  /** Where the next value goes. */
  end: number;
  /** Bytes of values that are not freed, headers included. */
  liveBytes: number;
  isDrained: boolean;
  /** Its one pair, in the memory of the entry that brought it. Then `bytes` has only the header and the key. */
  borrowed: Uint8Array | null;
}

/**
 * Keys and values outside the JavaScript heap: the garbage collector sees one object for a mebibyte
 * of them. The memory is of the shared kind, though no other thread sees it: what is unshared
 * counts as growth of the heap, and filling a store would collect it every ten mebibytes. A pair is
 * addressed by a number (its location), filled in one after the other, and never overwritten. A
 * slab more than half of which is dead is emptied in small steps: its living pairs move to the end
 * of the newest slab.
 */
export class ValueSlabs {
  readonly #owner: SlabOwner;
  readonly #slabs: (Slab | null)[] = [];
  readonly #freeNumbers: number[] = [];
  readonly #spares: ArrayBufferLike[] = [];
  /** Mostly dead slabs, to be emptied in this order; one that died since is passed over. */
  readonly #sparse: Slab[] = [];
  #scanOffset = 0;
  #current: Slab | null = null;
  #reservedBytes = 0;
  /** Slabs that count as {@link borrowedBytes}. */
  #borrowers = new Set<Slab>();
  #borrowedBytes = 0;

  constructor(owner: SlabOwner) {
    this.#owner = owner;
  }

  /** Memory held for values: living, dead and not yet used. */
  get reservedBytes(): number {
    return this.#reservedBytes;
  }

  /** Bytes of living pairs that lie in the memory of entries, of those stored since {@link forgetLenders}. */
  get borrowedBytes(): number {
    return this.#borrowedBytes;
  }

  /** The entries so far are about to leave the log: their memory is the store's alone then. */
  forgetLenders(): void {
    this.#borrowers = new Set();
    this.#borrowedBytes = 0;
  }

  /** Stores the key and value of the record in `slot`, and returns where. They are copied unless they last. */
  store(slot: number, key: Uint8Array, value: Uint8Array): number {
    if (isLasting(value) && isRightBefore(key, value)) return this.#borrow(slot, key, value);
    const slab = this.#slabFor(sizeOf(key.length + value.length));
    const at = slab.end + PAIR_HEADER_BYTES;
    slab.bytes.set(key, at);
    copyShared(value, slab.bytes, at + key.length);
    return this.#take(slab, slot, key.length, value.length);
  }

  /**
   * Stores copies of pairs of which the first is that of the record in `slot`, the next that of the slot
   * behind it, and so on. `locations` is told where. False: these are no such pairs.
   */
  storeRun(run: PairRun, slot: number, locations: Float64Array): boolean {
    const { view, end, count } = run;
    /** Pairs from here on are not copied yet: they will go into `slab` together. */
    let from = run.at;
    let slab: Slab | null = null;
    let at = from;
    for (let pair = 0; pair < count; pair++) {
      if (at + PAIR_HEADER_BYTES > end || view.getUint32(at) !== slot + pair) return false;
      const keyBytes = view.getUint32(at + 4);
      const valueBytes = view.getUint32(at + 8);
      if (!isKeySize(keyBytes) || !isValueSize(valueBytes)) return false;
      const size = sizeOf(keyBytes + valueBytes);
      if (at + size > end) return false;
      const isTogether = slab?.isShared === true && size <= SHARED_MAX_BYTES;
      if (slab === null || !isTogether || slab.end + at + size - from > slab.bytes.length) {
        if (slab !== null) append(slab, run, from, at);
        from = at;
        slab = this.#slabFor(size);
      }
      locations[pair] = slab.number * SLAB_BYTES + slab.end + at - from;
      at += size;
    }
    if (slab !== null) append(slab, run, from, at);
    return at === end;
  }

  /** Length of the value at `location`, in bytes. */
  lengthAt(location: number): number {
    return this.#slabAt(location).view.getUint32((location % SLAB_BYTES) + 8);
  }

  /** The value at `location`: a view that holds until the next change of any value. */
  viewAt(location: number): Uint8Array {
    const slab = this.#slabAt(location);
    if (slab.borrowed !== null) return slab.borrowed.subarray(this.keyBytesAt(location));
    const offset = location % SLAB_BYTES;
    const start = offset + PAIR_HEADER_BYTES + slab.view.getUint32(offset + 4);
    return slab.bytes.subarray(start, start + slab.view.getUint32(offset + 8));
  }

  /**
   * The value at `location`, as it is now: it stays so, whatever becomes of the pair. Only a small one
   * is copied; nobody may change it.
   */
  lastingAt(location: number): Uint8Array {
    const value = this.viewAt(location);
    if (!this.#slabAt(location).isShared) return value;
    // From Node's pool: memory of its own would cost a small value more than the rest of its read.
    const { buffer, byteOffset } = Buffer.allocUnsafe(value.length);
    const copy = new Uint8Array(buffer, byteOffset, value.length);
    copyShared(value, copy, 0);
    return copy;
  }

  /** The key at `location` and its value behind it: a view that holds until the next change. */
  pairAt(location: number): Uint8Array {
    const slab = this.#slabAt(location);
    if (slab.borrowed !== null) return slab.borrowed;
    const offset = location % SLAB_BYTES;
    const start = offset + PAIR_HEADER_BYTES;
    const pairBytes = slab.view.getUint32(offset + 4) + slab.view.getUint32(offset + 8);
    return slab.bytes.subarray(start, start + pairBytes);
  }

  keyBytesAt(location: number): number {
    return this.#slabAt(location).view.getUint32((location % SLAB_BYTES) + 4);
  }

  /** The key at `location`: a view that holds until the next change. */
  keyAt(location: number): Uint8Array {
    const slab = this.#slabAt(location);
    const offset = location % SLAB_BYTES;
    const start = offset + PAIR_HEADER_BYTES;
    return slab.bytes.subarray(start, start + slab.view.getUint32(offset + 4));
  }

  /** Whether the key at `location` is `key`. */
  hasKey(location: number, key: Uint8Array): boolean {
    const { bytes, view } = this.#slabAt(location);
    const offset = location % SLAB_BYTES;
    if (view.getUint32(offset + 4) !== key.length) return false;
    const start = offset + PAIR_HEADER_BYTES;
    for (let at = 0; at < key.length; at++) if (bytes[start + at] !== key[at]) return false;
    return true;
  }

  /**
   * Below 0, 0 or above 0: how the key at `location` stands to another in the order of their bytes. That
   * one may lie in a larger buffer.
   */
  compareKey(location: number, key: Uint8Array, from = 0, keyBytes: number = key.length): number {
    const { bytes, view } = this.#slabAt(location);
    const offset = location % SLAB_BYTES;
    const length = view.getUint32(offset + 4);
    const start = offset + PAIR_HEADER_BYTES;
    const shared = Math.min(length, keyBytes);
    for (let at = 0; at < shared; at++) {
      const difference = (bytes[start + at] ?? 0) - (key[from + at] ?? 0);
      if (difference !== 0) return difference;
    }
    return length - keyBytes;
  }

  /** Bytes of the key and value at `location`. */
  pairBytesAt(location: number): number {
    const { view } = this.#slabAt(location);
    const offset = location % SLAB_BYTES;
    return view.getUint32(offset + 4) + view.getUint32(offset + 8);
  }

  /** The pair at `location` is not needed any more. */
  free(location: number): void {
    const slab = this.#slabAt(location);
    slab.liveBytes -= sizeAt(slab, location % SLAB_BYTES);
    if (slab !== this.#current) this.#judge(slab);
  }

  /** A small step of compaction, if there is anything to do. Bounded work; locations may change. */
  compactStep(): void {
    const [slab] = this.#sparse;
    if (slab === undefined) return;
    let bytesLeft = STEP_BYTES;
    for (let left = STEP_VALUES; left > 0 && bytesLeft > 0 && slab.liveBytes > 0; left--) {
      const offset = this.#scanOffset;
      assert(offset < slab.end, "a slab has fewer living bytes than were counted");
      const slot = slab.view.getUint32(offset);
      const size = sizeAt(slab, offset);
      const location = slab.number * SLAB_BYTES + offset;
      this.#scanOffset += size;
      if (this.#owner.locationOf(slot) !== location) continue;
      const moved = this.store(slot, this.keyAt(location), this.viewAt(location));
      this.#owner.moved(slot, moved);
      slab.liveBytes -= size;
      bytesLeft -= size;
    }
    if (slab.liveBytes > 0) return;
    this.#sparse.shift();
    this.#scanOffset = 0;
    this.#release(slab);
  }

  #borrow(slot: number, key: Uint8Array, value: Uint8Array): number {
    const slab = this.#open(allocateSlab(sizeOf(key.length)), false);
    slab.bytes.set(key, PAIR_HEADER_BYTES);
    slab.borrowed = new Uint8Array(key.buffer, key.byteOffset, key.length + value.length);
    this.#borrowers.add(slab);
    this.#borrowedBytes += slab.borrowed.length;
    this.#reservedBytes += slab.borrowed.length;
    return this.#take(slab, slot, key.length, value.length);
  }

  /** The pair behind the end of `slab` is that of the record in `slot`. */
  #take(slab: Slab, slot: number, keyBytes: number, valueBytes: number): number {
    const offset = slab.end;
    slab.view.setUint32(offset, slot);
    slab.view.setUint32(offset + 4, keyBytes);
    slab.view.setUint32(offset + 8, valueBytes);
    const size = sizeOf(keyBytes + valueBytes);
    slab.end += size;
    slab.liveBytes += size;
    return slab.number * SLAB_BYTES + offset;
  }

  #slabFor(size: number): Slab {
    if (size > SHARED_MAX_BYTES) return this.#open(allocateSlab(size), false);
    const current = this.#current;
    if (current !== null && current.end + size <= current.bytes.length) return current;
    const buffer = current === null ? allocateSlab(FIRST_SLAB_BYTES) : this.#emptyBuffer();
    const next = this.#open(buffer, true);
    this.#current = next;
    if (current !== null) this.#judge(current);
    return next;
  }

  #emptyBuffer(): ArrayBufferLike {
    return this.#spares.pop() ?? allocateSlab(SLAB_BYTES);
  }

  #open(buffer: ArrayBufferLike, isShared: boolean): Slab {
    const number = this.#freeNumbers.pop() ?? this.#slabs.length;
    const bytes = new Uint8Array(buffer);
    const view = new DataView(buffer);
    const slab: Slab = {
      number,
      bytes,
      view,
      isShared,
      end: 0,
      liveBytes: 0,
      isDrained: false,
      borrowed: null,
    };
    this.#slabs[number] = slab;
    this.#reservedBytes += buffer.byteLength;
    return slab;
  }

  /** What becomes of a slab that takes no more values. */
  #judge(slab: Slab): void {
    if (slab.isDrained || slab.liveBytes > slab.end / 2) return;
    if (slab.liveBytes === 0) {
      this.#release(slab);
    } else {
      slab.isDrained = true;
      this.#sparse.push(slab);
    }
  }

  #release(slab: Slab): void {
    this.#slabs[slab.number] = null;
    this.#freeNumbers.push(slab.number);
    const borrowedBytes = slab.borrowed?.length ?? 0;
    if (this.#borrowers.delete(slab)) this.#borrowedBytes -= borrowedBytes;
    this.#reservedBytes -= slab.bytes.byteLength + borrowedBytes;
    const isSpare = slab.isShared && slab.bytes.byteLength === SLAB_BYTES;
    if (isSpare) this.#spares.push(slab.bytes.buffer);
    else noteDropped(slab.bytes.byteLength + borrowedBytes);
    const sparesMax = Math.max(SPARES_MAX, (SPARES_SHARE * this.#reservedBytes) / SLAB_BYTES);
    noteDropped(this.#spares.splice(sparesMax).length * SLAB_BYTES);
  }

  #slabAt(location: number): Slab {
    const slab = this.#slabs[Math.floor(location / SLAB_BYTES)];
    assert(slab !== undefined && slab !== null, "no slab has this number");
    return slab;
  }
}

function isRightBefore(key: Uint8Array, value: Uint8Array): boolean {
  return key.buffer === value.buffer && key.byteOffset + key.length === value.byteOffset;
}

/** Copies pairs that have room there to the end of a slab. */
function append(slab: Slab, { bytes }: PairRun, from: number, to: number): void {
  copyShared(bytes.subarray(from, to), slab.bytes, slab.end);
  slab.end += to - from;
  slab.liveBytes += to - from;
}

/** What a pair takes, header included. */
export function sizeOf(pairBytes: number): number {
  // Whole steps of four bytes keep every header aligned.
  return (PAIR_HEADER_BYTES + pairBytes + 3) & ~3;
}

function sizeAt({ view }: Slab, offset: number): number {
  return sizeOf(view.getUint32(offset + 4) + view.getUint32(offset + 8));
}
