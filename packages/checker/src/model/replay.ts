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

/** At most this many writes without a position are inserted in a chain to make one row valid. */
const CHAIN_MAX = 3;
/**
 * Limits on the search for writes to insert before a row. Up to `TRIES_MAX` candidates are tried
 * alone. If none is enough, the first `CHAIN_TRIES_MAX` are tried together with other writes.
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
  readonly #firstCell: number;
  readonly #state: CellState;
  readonly #rows: ReplayRows;
  /** Element i is the earliest end time among the positioned rows from index i onward. */
  readonly #earliestEndFrom: Float64Array;
  /**
   * The latest call time among the rows replayed so far. A row that ended before this time can no
   * longer be appended.
   */
  #latestCall = -Infinity;
  #nextRead = 0;
  #waitingReads: number[] = [];
  /**
   * For each cell (key): the writes without a position that are not placed yet, sorted by call
   * time.
   */
  readonly #unplacedWrites = new Map<number, number[]>();
  readonly #insertedWrites = new Set<number>();

  constructor(compiled: CompiledHistory, partition: Partition, rows: ReplayRows) {
    const { table } = compiled;
    const { firstCell, endCell } = partition;
    this.#table = table;
    this.#firstCell = firstCell;
    this.#state = {
      values: compiled.initialValues.slice(firstCell, endCell),
      revisions: compiled.initialRevisions.slice(firstCell, endCell),
    };
    this.#rows = rows;
    const { placed, writes } = rows;
    this.#earliestEndFrom = new Float64Array(placed.length + 1).fill(Infinity);
    for (let at = placed.length - 1; at >= 0; at--) {
      const end = table.end[placed[at] ?? 0] ?? Infinity;
      this.#earliestEndFrom[at] = Math.min(end, this.#earliestEndFrom[at + 1] ?? Infinity);
    }
    for (const row of writes) {
      for (const cell of this.#cellsOf(row, TERM_EFFECT)) {
        const list = this.#unplacedWrites.get(cell);
        if (list === undefined) this.#unplacedWrites.set(cell, [row]);
        else list.push(row);
      }
    }
  }

  /** Returns whether every row that is known to have taken effect could be replayed. */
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
    const isDone = this.#waitingReads.length === 0 && this.#nextRead === reads.length;
    return (
      isDone && writes.every((row) => table.required[row] === 0 || this.#insertedWrites.has(row))
    );
  }

  /** Appends a row, preceded by any writes that it needs. */
  #place(row: number, at: number): boolean {
    const table = this.#table;
    if ((table.end[row] ?? 0) < this.#latestCall) return false;
    const enablingWrites =
      this.#unplacedWrites.size === 0
        ? []
        : this.#findEnablingWrites(row, this.#state, at, CHAIN_MAX);
    if (enablingWrites === null) return false;
    for (const one of enablingWrites) if (!this.#append(one)) return false;
    if (!this.#append(row)) return false;
    for (const one of enablingWrites) this.#markPlaced(one);
    return true;
  }

  #append(row: number): boolean {
    const table = this.#table;
    if ((table.end[row] ?? 0) < this.#latestCall) return false;
    this.#latestCall = Math.max(this.#latestCall, table.call[row] ?? 0);
    return table.apply(row, this.#state.values, this.#state.revisions, this.#firstCell);
  }

  #markPlaced(row: number): void {
    this.#insertedWrites.add(row);
    for (const cell of this.#cellsOf(row, TERM_EFFECT)) {
      const remaining = (this.#unplacedWrites.get(cell) ?? []).filter((other) => other !== row);
      if (remaining.length === 0) this.#unplacedWrites.delete(cell);
      else this.#unplacedWrites.set(cell, remaining);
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
      const writesBefore = this.#findEnablingWrites(candidate, state, at, chainMax - 1);
      const nextState =
        writesBefore === null ? null : this.#stateAfter(state, [...writesBefore, candidate]);
      if (writesBefore === null || nextState === null) continue;
      if (writesBefore.length > 0 || this.#isReadBy(candidate, row)) {
        const writesAfter = this.#findEnablingWrites(row, nextState, at, chainMax - 1);
        const chain = [...writesBefore, candidate, ...(writesAfter ?? [])];
        if (writesAfter !== null && new Set(chain).size === chain.length) return chain;
      }
    }
    return null;
  }

  /** The state after applying `rows`, or null if they are not allowed. */
  #stateAfter({ values, revisions }: CellState, rows: readonly number[]): CellState | null {
    const next = { values: values.slice(), revisions: revisions.slice() };
    for (const row of rows) {
      if (!this.#table.apply(row, next.values, next.revisions, this.#firstCell)) return null;
    }
    return next;
  }

  /**
   * Writes without a position that may precede the remaining rows and affect a cell that `row`
   * reads.
   */
  #candidatesFor(row: number, at: number): number[] {
    const table = this.#table;
    const latestAllowedCall = this.#earliestEndFrom[at] ?? Infinity;
    const candidates = new Set<number>();
    for (const cell of this.#observedCells(row)) {
      for (const candidate of this.#unplacedWrites.get(cell) ?? []) {
        if ((table.call[candidate] ?? 0) > latestAllowedCall) break;
        const hasEnded = (table.end[candidate] ?? 0) < this.#latestCall;
        if (hasEnded || this.#insertedWrites.has(table.otherBranch[candidate] ?? -1)) continue;
        candidates.add(candidate);
      }
    }
    const rows = [...candidates];
    const readByRow = rows.filter((one) => this.#isReadBy(one, row));
    const notReadByRow = rows.filter((one) => !this.#isReadBy(one, row));
    // Writes whose values other rows observe are tried last, because those rows will need them.
    const optional = notReadByRow.filter((one) => table.required[one] === 0);
    const observed = notReadByRow.filter((one) => table.required[one] === 1);
    return [...readByRow, ...optional, ...observed].slice(0, TRIES_MAX);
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
    for (let cell = from; cell < to; cell++) if (this.#unplacedWrites.has(cell)) cells.push(cell);
    return cells;
  }

  /**
   * Places the reads without a position that are valid before the next positioned row. `at` is that
   * row's index, and `nextCall` is its call time.
   */
  #placeReads(at: number, nextCall: number): boolean {
    this.#queueReads(this.#earliestEndFrom[at] ?? Infinity);
    if (this.#waitingReads.length === 0) return true;
    const table = this.#table;
    const deferred: number[] = [];
    let earliestDeferredEnd = Infinity;
    for (const read of this.#waitingReads) {
      const end = table.end[read] ?? 0;
      if (end < this.#latestCall) return false;
      const canBeNext = earliestDeferredEnd >= (table.call[read] ?? 0);
      // Writes are inserted to make a read valid only when the read cannot be deferred any longer.
      const isLastChance = end < Math.max(this.#latestCall, nextCall);
      const shouldPlace =
        canBeNext && (isLastChance || this.#stateAfter(this.#state, [read]) !== null);
      if (shouldPlace && this.#place(read, at)) continue;
      deferred.push(read);
      earliestDeferredEnd = Math.min(earliestDeferredEnd, end);
    }
    this.#waitingReads = deferred;
    return true;
  }

  /** Queues the reads that were called no later than `latestAllowedCall`. */
  #queueReads(latestAllowedCall: number): void {
    const { reads } = this.#rows;
    for (; this.#nextRead < reads.length; this.#nextRead++) {
      const read = reads[this.#nextRead] ?? 0;
      if ((this.#table.call[read] ?? 0) > latestAllowedCall) break;
      this.#waitingReads.push(read);
    }
  }
}
