import type { CompiledHistory, Partition } from "./compiled-history.ts";
import type { OperationTable } from "./terms.ts";
import { TERM_EFFECT, TERM_GUARD, TERM_UNLESS } from "./terms.ts";

export interface ReplayRows {
  /** The rows (operations) that have a recorded log position or revision, sorted by that position. */
  readonly placed: readonly number[];
  /** Reads without a position, sorted by call time. */
  readonly reads: readonly number[];
  /** Writes without a position, sorted by call time. */
  readonly writes: readonly number[];
}

/** Maximum length of a chain of writes inserted to enable one row. */
const CHAIN_MAX = 3;
/**
 * How many candidate writes are tried as a single insertion (`TRIES_MAX`), and how many as the last
 * write of a chain (`CHAIN_TRIES_MAX`).
 */
const TRIES_MAX = 4096;
const CHAIN_TRIES_MAX = 16;

interface CellState {
  readonly values: Int32Array;
  readonly revisions: Int32Array;
}

/** Replays an order, fitting in the rows that have no recorded position. */
export class Replay {
  /** The row at which the replay failed. */
  stuckAt = -1;
  readonly #table: OperationTable;
  readonly #base: number;
  readonly #state: CellState;
  readonly #rows: ReplayRows;
  /** By index in the order: the earliest end of that row and all later ones. */
  readonly #endsAfter: Float64Array;
  /** The latest call so far. A row that ended before it can no longer be placed. */
  #latestCall = -Infinity;
  #nextRead = 0;
  #waiting: number[] = [];
  /**
   * For each cell (key): the writes without a position that are not placed yet, sorted by call
   * time.
   */
  readonly #unplaced = new Map<number, number[]>();
  readonly #isPlaced = new Set<number>();

  constructor(compiled: CompiledHistory, partition: Partition, rows: ReplayRows) {
    const { table } = compiled;
    const { firstCell, endCell } = partition;
    this.#table = table;
    this.#base = firstCell;
    this.#state = {
      values: compiled.initialValues.slice(firstCell, endCell),
      revisions: compiled.initialRevisions.slice(firstCell, endCell),
    };
    this.#rows = rows;
    const { placed, writes } = rows;
    this.#endsAfter = new Float64Array(placed.length + 1).fill(Infinity);
    for (let at = placed.length - 1; at >= 0; at--) {
      const end = table.end[placed[at] ?? 0] ?? Infinity;
      this.#endsAfter[at] = Math.min(end, this.#endsAfter[at + 1] ?? Infinity);
    }
    for (const row of writes) {
      for (const cell of this.#cellsOf(row, TERM_EFFECT)) {
        const list = this.#unplaced.get(cell);
        if (list === undefined) this.#unplaced.set(cell, [row]);
        else list.push(row);
      }
    }
  }

  /** Returns whether every required row was placed. */
  run(): boolean {
    const table = this.#table;
    const { placed, reads, writes } = this.#rows;
    for (let at = 0; at < placed.length; at++) {
      const row = placed[at] ?? 0;
      this.stuckAt = row;
      if (!this.#placeReads(at, table.call[row] ?? 0)) return false;
      if (!this.#place(row, at)) return false;
    }
    if (!this.#placeReads(placed.length, Infinity)) return false;
    const isDone = this.#waiting.length === 0 && this.#nextRead === reads.length;
    return isDone && writes.every((row) => table.required[row] === 0 || this.#isPlaced.has(row));
  }

  /** Appends a row, preceded by any writes that it needs. */
  #place(row: number, at: number): boolean {
    const table = this.#table;
    if ((table.end[row] ?? 0) < this.#latestCall) return false;
    const needed =
      this.#unplaced.size === 0 ? [] : this.#findEnablingWrites(row, this.#state, at, CHAIN_MAX);
    if (needed === null) return false;
    for (const one of needed) if (!this.#append(one)) return false;
    if (!this.#append(row)) return false;
    for (const one of needed) this.#markPlaced(one);
    return true;
  }

  #append(row: number): boolean {
    const table = this.#table;
    if ((table.end[row] ?? 0) < this.#latestCall) return false;
    this.#latestCall = Math.max(this.#latestCall, table.call[row] ?? 0);
    return table.apply(row, this.#state.values, this.#state.revisions, this.#base);
  }

  #markPlaced(row: number): void {
    this.#isPlaced.add(row);
    for (const cell of this.#cellsOf(row, TERM_EFFECT)) {
      const left = (this.#unplaced.get(cell) ?? []).filter((other) => other !== row);
      if (left.length === 0) this.#unplaced.delete(cell);
      else this.#unplaced.set(cell, left);
    }
  }

  /** The writes to insert so that the state allows `row`, or null if none help. */
  #findEnablingWrites(
    row: number,
    state: CellState,
    at: number,
    chainMax: number,
  ): number[] | null {
    if (this.#stateAfter(state, [row]) !== null) return [];
    if (chainMax === 0) return null;
    const candidates = this.#candidatesFor(row, at);
    for (const candidate of candidates) {
      if (this.#stateAfter(state, [candidate, row]) !== null) return [candidate];
    }
    for (const candidate of candidates.slice(0, CHAIN_TRIES_MAX)) {
      const before = this.#findEnablingWrites(candidate, state, at, chainMax - 1);
      const next = before === null ? null : this.#stateAfter(state, [...before, candidate]);
      if (before === null || next === null) continue;
      if (before.length > 0 || this.#isReadBy(candidate, row)) {
        const others = this.#findEnablingWrites(row, next, at, chainMax - 1);
        const all = [...before, candidate, ...(others ?? [])];
        if (others !== null && new Set(all).size === all.length) return all;
      }
    }
    return null;
  }

  /** The state after applying `rows`, or null if they are not allowed. */
  #stateAfter({ values, revisions }: CellState, rows: readonly number[]): CellState | null {
    const next = { values: values.slice(), revisions: revisions.slice() };
    for (const row of rows) {
      if (!this.#table.apply(row, next.values, next.revisions, this.#base)) return null;
    }
    return next;
  }

  /**
   * Writes without a position that may precede the remaining rows and affect a cell that `row`
   * reads.
   */
  #candidatesFor(row: number, at: number): number[] {
    const table = this.#table;
    const latest = this.#endsAfter[at] ?? Infinity;
    const found = new Set<number>();
    for (const cell of this.#observedCells(row)) {
      for (const candidate of this.#unplaced.get(cell) ?? []) {
        if ((table.call[candidate] ?? 0) > latest) break;
        const hasEnded = (table.end[candidate] ?? 0) < this.#latestCall;
        if (hasEnded || this.#isPlaced.has(table.otherBranch[candidate] ?? -1)) continue;
        found.add(candidate);
      }
    }
    const rows = [...found];
    const wanted = rows.filter((one) => this.#isReadBy(one, row));
    const others = rows.filter((one) => !this.#isReadBy(one, row));
    // Try last the writes whose values are observed elsewhere, since they are needed there.
    const optional = others.filter((one) => table.required[one] === 0);
    const observed = others.filter((one) => table.required[one] === 1);
    return [...wanted, ...optional, ...observed].slice(0, TRIES_MAX);
  }

  /** Whether `candidate` writes a value that `row` observes. */
  #isReadBy(candidate: number, row: number): boolean {
    const table = this.#table;
    const guards = this.#table.termsOf(row, TERM_GUARD);
    const seen = new Set(guards.map((term) => table.termValue[term] ?? -1));
    const effects = this.#table.termsOf(candidate, TERM_EFFECT);
    return effects.some((term) => seen.has(table.termValue[term] ?? -1));
  }

  #cellsOf(row: number, kind: number): number[] {
    return this.#table.termsOf(row, kind).map((term) => this.#table.termCell[term] ?? 0);
  }

  #observedCells(row: number): number[] {
    const cells = [...this.#cellsOf(row, TERM_GUARD), ...this.#cellsOf(row, TERM_UNLESS)];
    const from = this.#table.rangeFrom[row] ?? -1;
    const to = from === -1 ? -1 : (this.#table.rangeTo[row] ?? 0);
    for (let cell = from; cell < to; cell++) if (this.#unplaced.has(cell)) cells.push(cell);
    return cells;
  }

  /** Places the reads that are valid before the row at `at`, which was called at `nextCall`. */
  #placeReads(at: number, nextCall: number): boolean {
    this.#queueReads(this.#endsAfter[at] ?? Infinity);
    if (this.#waiting.length === 0) return true;
    const table = this.#table;
    const deferred: number[] = [];
    let earliestDeferredEnd = Infinity;
    for (const read of this.#waiting) {
      const end = table.end[read] ?? 0;
      if (end < this.#latestCall) return false;
      const canBeNext = earliestDeferredEnd >= (table.call[read] ?? 0);
      // Insert writes for a read only at its last opportunity.
      const isLastChance = end < Math.max(this.#latestCall, nextCall);
      const shouldPlace =
        canBeNext && (isLastChance || this.#stateAfter(this.#state, [read]) !== null);
      if (shouldPlace && this.#place(read, at)) continue;
      deferred.push(read);
      earliestDeferredEnd = Math.min(earliestDeferredEnd, end);
    }
    this.#waiting = deferred;
    return true;
  }

  /** Queues the reads that were called no later than `endsAfter`. */
  #queueReads(endsAfter: number): void {
    const { reads } = this.#rows;
    for (; this.#nextRead < reads.length; this.#nextRead++) {
      const read = reads[this.#nextRead] ?? 0;
      if ((this.#table.call[read] ?? 0) > endsAfter) break;
      this.#waiting.push(read);
    }
  }
}
