import { assert } from "../../raft/index.ts";

const CHUNK_BITS = 14;
const CHUNK_SLOTS = 1 << CHUNK_BITS;

/**
 * Maps each key's slot (numeric id) to its newest version. A key keeps its slot as long as it has
 * any version, so the key indexes need no update when the key is overwritten. Freed slots are
 * reused.
 */
export class KeyTable {
  readonly #chunks: Uint32Array[] = [];
  readonly #free: number[] = [];
  #slotCount = 0;

  get reservedBytes(): number {
    return this.#chunks.length * CHUNK_SLOTS * 4;
  }

  /** Allocates a slot. Its newest version is not set yet. */
  allocateSlot(): number {
    const freed = this.#free.pop();
    if (freed !== undefined) return freed;
    const slot = this.#slotCount;
    this.#slotCount += 1;
    if (slot % CHUNK_SLOTS === 0) this.#chunks.push(new Uint32Array(CHUNK_SLOTS));
    return slot;
  }

  discard(): void {
    this.#chunks.length = 0;
    this.#free.length = 0;
  }

  free(slot: number): void {
    this.#free.push(slot);
  }

  newestOf(slot: number): number {
    return this.#chunk(slot)[slot % CHUNK_SLOTS] ?? 0;
  }

  setNewest(slot: number, version: number): void {
    this.#chunk(slot)[slot % CHUNK_SLOTS] = version;
  }

  #chunk(slot: number): Uint32Array {
    const chunk = this.#chunks[slot >>> CHUNK_BITS];
    assert(chunk !== undefined, "no key has this slot");
    return chunk;
  }
}
