import type { PlacementProblem } from "./placement-problem.ts";
import { initialState } from "./placement-problem.ts";
import type { OperationTable } from "../model/operation-table.ts";

/** Maximum size of one search's state pool, in 32-bit integers: 256 MB. */
const POOL_MAX_INTS: number = 2 ** 26;

/** Special results of `step`: the operation is not valid in that state, or the state pool is full. */
export const INVALID_STEP = -1;
export const POOL_FULL = -2;

/**
 * Stores each distinct state that the linearizability search visits, and gives it a numeric ID. A
 * state is the value and revision of every key being checked.
 */
export class StateSpace {
  readonly #table: OperationTable;
  readonly #firstKeyIndex: number;
  readonly #keyCount: number;
  /**
   * All states, in order of ID. Each is stored as the values of all keys, followed by their
   * revisions.
   */
  #pool: Int32Array;
  #stateCount = 0;
  /** A hash table with open addressing. A slot holds a state's ID plus one, or 0 if it is free. */
  #slots = new Int32Array(64);
  /**
   * `#values` and `#revisions` hold the working copy of the state that is being changed or looked
   * up.
   */
  readonly #values: Int32Array;
  readonly #revisions: Int32Array;

  constructor(problem: PlacementProblem) {
    this.#table = problem.table;
    this.#firstKeyIndex = problem.partition.firstKeyIndex;
    const { values, revisions } = initialState(problem);
    this.#keyCount = values.length;
    this.#values = values;
    this.#revisions = revisions;
    this.#pool = new Int32Array(this.#keyCount * 2 * 16);
    this.#internWorkingCopy();
  }

  /**
   * Applies an operation to `state`, and returns the ID of the resulting state. Returns `state`
   * itself if the operation changes nothing.
   */
  step(state: number, opId: number): number {
    this.#loadWorkingCopy(state);
    if (!this.#table.apply(opId, this.#values, this.#revisions, this.#firstKeyIndex)) {
      return INVALID_STEP;
    }
    return this.#equalsWorkingCopy(state) ? state : this.#internWorkingCopy();
  }

  valueAt(state: number, keyIndex: number): number {
    return this.#pool[state * this.#keyCount * 2 + (keyIndex - this.#firstKeyIndex)] ?? 0;
  }

  revisionAt(state: number, keyIndex: number): number {
    return this.#pool[(state * 2 + 1) * this.#keyCount + (keyIndex - this.#firstKeyIndex)] ?? 0;
  }

  #loadWorkingCopy(state: number): void {
    const poolOffset = state * this.#keyCount * 2;
    for (let keyIndex = 0; keyIndex < this.#keyCount; keyIndex++) {
      this.#values[keyIndex] = this.#pool[poolOffset + keyIndex] ?? 0;
      this.#revisions[keyIndex] = this.#pool[poolOffset + this.#keyCount + keyIndex] ?? 0;
    }
  }

  #equalsWorkingCopy(state: number): boolean {
    const poolOffset = state * this.#keyCount * 2;
    for (let keyIndex = 0; keyIndex < this.#keyCount; keyIndex++) {
      if (this.#pool[poolOffset + keyIndex] !== this.#values[keyIndex]) return false;
      if (this.#pool[poolOffset + this.#keyCount + keyIndex] !== this.#revisions[keyIndex]) {
        return false;
      }
    }
    return true;
  }

  #internWorkingCopy(): number {
    const mask = this.#slots.length - 1;
    let slot = this.#hash() & mask;
    for (;;) {
      const existingId = (this.#slots[slot] ?? 0) - 1;
      if (existingId === -1) break;
      if (this.#equalsWorkingCopy(existingId)) return existingId;
      slot = (slot + 1) & mask;
    }
    const intsPerState = this.#keyCount * 2;
    const poolOffset = this.#stateCount * intsPerState;
    if (poolOffset + intsPerState > POOL_MAX_INTS) return POOL_FULL;
    if (poolOffset + intsPerState > this.#pool.length) {
      const grownPool = new Int32Array(this.#pool.length * 2);
      grownPool.set(this.#pool);
      this.#pool = grownPool;
    }
    this.#pool.set(this.#values, poolOffset);
    this.#pool.set(this.#revisions, poolOffset + this.#keyCount);
    this.#slots[slot] = ++this.#stateCount;
    if (this.#stateCount * 2 > this.#slots.length) this.#rehash();
    return this.#stateCount - 1;
  }

  #hash(): number {
    let hash = 0;
    for (let keyIndex = 0; keyIndex < this.#keyCount; keyIndex++) {
      hash = Math.imul(hash ^ (this.#values[keyIndex] ?? 0), 0x9e3779b1);
      hash = Math.imul((hash >>> 15) ^ hash ^ (this.#revisions[keyIndex] ?? 0), 0x85ebca6b);
    }
    return hash ^ (hash >>> 13);
  }

  #rehash(): void {
    this.#slots = new Int32Array(this.#slots.length * 2);
    const mask = this.#slots.length - 1;
    for (let state = 0; state < this.#stateCount; state++) {
      this.#loadWorkingCopy(state);
      let slot = this.#hash() & mask;
      while (this.#slots[slot] !== 0) slot = (slot + 1) & mask;
      this.#slots[slot] = state + 1;
    }
  }
}
