import { assert } from "../../raft/index.ts";
import { allocateSlab } from "../memory/dropped-memory.ts";
import { getInteger } from "../commands/integers.ts";

const CHUNK_BITS = 12;
const CHUNK_SLOTS = 1 << CHUNK_BITS;
/**
 * f64 createRevision, modRevision, version, location; u32 CRC of the value, digest of the key, slot of
 * the key, slot of the version before plus one, lease (high, low), order within the revision.
 */
const SLOT_BYTES = 60;
/** No such slot. */
export const NONE = -1;

/** The numbers of one version of a key. */
export interface VersionFields {
  readonly createRevision: number;
  readonly modRevision: number;
  /** Changes since the key was created, the creation included; 0: this version is its deletion. */
  readonly version: number;
  readonly valueCrc: number;
  readonly keyDigest: number;
  readonly keySlot: number;
  /** Both 0: no lease. */
  readonly leaseHigh: number;
  readonly leaseLow: number;
  /** 0 for the first change of its revision, 1 for the second, … */
  readonly sub: number;
}

/**
 * The numbers of all versions, outside the JavaScript heap: a version is a slot, a slot is a number
 * from 0 on, and a freed slot is used again. It grows by chunks: nothing is ever copied to grow. A
 * version never changes; only where its pair lies does, and whether the one before it is still known.
 */
export class VersionTable {
  readonly #chunks: DataView[] = [];
  #slotCount = 0;
  /** Free slots are a list through their first field. */
  #firstFree = NONE;

  get reservedBytes(): number {
    return this.#chunks.length * CHUNK_SLOTS * SLOT_BYTES;
  }

  /** Takes a slot for a version that follows the one in `previous`, or none. Its location is not set. */
  add(fields: VersionFields, previous: number): number {
    const slot = this.#take();
    const view = this.#chunk(slot);
    const at = place(slot);
    view.setFloat64(at, fields.createRevision);
    view.setFloat64(at + 8, fields.modRevision);
    view.setFloat64(at + 16, fields.version);
    view.setUint32(at + 32, fields.valueCrc);
    view.setUint32(at + 36, fields.keyDigest);
    view.setUint32(at + 40, fields.keySlot);
    view.setUint32(at + 44, previous + 1);
    view.setUint32(at + 48, fields.leaseHigh);
    view.setUint32(at + 52, fields.leaseLow);
    view.setUint32(at + 56, fields.sub);
    return slot;
  }

  /** The same with the numbers that a row of a snapshot has: they take no object on their way. */
  addRow(row: DataView, from: number, keySlot: number, previous: number): number {
    const slot = this.#take();
    const view = this.#chunk(slot);
    const at = place(slot);
    view.setFloat64(at, getInteger(row, from));
    view.setFloat64(at + 8, getInteger(row, from + 8));
    view.setFloat64(at + 16, getInteger(row, from + 16));
    view.setUint32(at + 32, row.getUint32(from + 24));
    view.setUint32(at + 36, row.getUint32(from + 28));
    view.setUint32(at + 40, keySlot);
    view.setUint32(at + 44, previous + 1);
    view.setUint32(at + 48, row.getUint32(from + 32));
    view.setUint32(at + 52, row.getUint32(from + 36));
    view.setUint32(at + 56, row.getUint32(from + 40));
    return slot;
  }

  free(slot: number): void {
    const chunk = this.#chunk(slot);
    chunk.setFloat64(place(slot), this.#firstFree);
    chunk.setFloat64(place(slot) + 24, NONE);
    this.#firstFree = slot;
  }

  fieldsOf(slot: number): VersionFields {
    const view = this.#chunk(slot);
    const at = place(slot);
    return {
      createRevision: view.getFloat64(at),
      modRevision: view.getFloat64(at + 8),
      version: view.getFloat64(at + 16),
      valueCrc: view.getUint32(at + 32),
      keyDigest: view.getUint32(at + 36),
      keySlot: view.getUint32(at + 40),
      leaseHigh: view.getUint32(at + 48),
      leaseLow: view.getUint32(at + 52),
      sub: view.getUint32(at + 56),
    };
  }

  createRevisionOf(slot: number): number {
    return this.#chunk(slot).getFloat64(place(slot));
  }

  modRevisionOf(slot: number): number {
    return this.#chunk(slot).getFloat64(place(slot) + 8);
  }

  /** Changes since the key was created: see {@link VersionFields.version}. */
  countOf(slot: number): number {
    return this.#chunk(slot).getFloat64(place(slot) + 16);
  }

  keyDigestOf(slot: number): number {
    return this.#chunk(slot).getUint32(place(slot) + 36);
  }

  /** Writes the numbers of a version that the hash of the state has, from `member[at]` on. */
  describe(slot: number, member: Float64Array): void {
    const view = this.#chunk(slot);
    const at = place(slot);
    member[1] = view.getUint32(at + 36);
    member[3] = view.getUint32(at + 32);
    member[4] = view.getFloat64(at);
    member[5] = view.getFloat64(at + 8);
    member[6] = view.getFloat64(at + 16);
    member[7] = view.getUint32(at + 48);
    member[8] = view.getUint32(at + 52);
  }

  /** Whether the version is the deletion of its key. */
  isDeletion(slot: number): boolean {
    return this.#chunk(slot).getFloat64(place(slot) + 16) === 0;
  }

  keySlotOf(slot: number): number {
    return this.#chunk(slot).getUint32(place(slot) + 40);
  }

  hasLease(slot: number): boolean {
    const view = this.#chunk(slot);
    return view.getUint32(place(slot) + 48) !== 0 || view.getUint32(place(slot) + 52) !== 0;
  }

  subOf(slot: number): number {
    return this.#chunk(slot).getUint32(place(slot) + 56);
  }

  /** The version before, or {@link NONE} where there is none or it is forgotten. */
  previousOf(slot: number): number {
    return this.#chunk(slot).getUint32(place(slot) + 44) - 1;
  }

  forgetPrevious(slot: number): void {
    this.#chunk(slot).setUint32(place(slot) + 44, 0);
  }

  /** Where key and value lie; -1: the slot is free. */
  locationOf(slot: number): number {
    return this.#chunk(slot).getFloat64(place(slot) + 24);
  }

  setLocation(slot: number, location: number): void {
    this.#chunk(slot).setFloat64(place(slot) + 24, location);
  }

  #take(): number {
    let slot = this.#firstFree;
    if (slot === NONE) {
      slot = this.#slotCount;
      this.#slotCount += 1;
      if (slot % CHUNK_SLOTS === 0) {
        // Of the shared kind, as values are: growing does not make the garbage collector run.
        this.#chunks.push(new DataView(allocateSlab(CHUNK_SLOTS * SLOT_BYTES)));
      }
    } else {
      this.#firstFree = this.#chunk(slot).getFloat64(place(slot));
    }
    this.#chunk(slot).setFloat64(place(slot) + 24, NONE);
    return slot;
  }

  #chunk(slot: number): DataView {
    const chunk = this.#chunks[slot >>> CHUNK_BITS];
    assert(chunk !== undefined, "no version has this slot");
    return chunk;
  }
}

function place(slot: number): number {
  return (slot % CHUNK_SLOTS) * SLOT_BYTES;
}
