import { ExactMemo, HashMemo, MEMO_SLOTS_MAX } from "./memo.ts";
import type { PlacementProblem } from "./placement-problem.ts";
import { ValueDemand } from "./placement-problem.ts";
import { POOL_FULL, NO_STATE, StateSpace } from "./state-space.ts";
import { ANYTHING, TERM_EFFECT } from "../model/terms.ts";

/**
 * - `order`: a valid order was found.
 * - `none`: no valid order was found, and the search is complete.
 * - `more`: the allowed steps are used up, and the search can be resumed.
 * - `noRoom`: the search has reached a memory limit.
 */
export type SearchOutcome = "order" | "none" | "more" | "noRoom";

interface OrderSearchOptions {
  readonly memo?: number | "exact";
  readonly looksAhead?: boolean;
}

/**
 * Searches for an order of all required rows (operations known to have taken effect) that respects
 * real time and is valid for the state machine: Wing & Gong's algorithm with Lowe's memoization.
 * The search is resumable.
 */
export class OrderSearch {
  readonly problem: PlacementProblem;
  readonly states: StateSpace;
  steps = 0;
  /**
   * The furthest return event that the search could not get past, or -1. Everything before it has a
   * valid order.
   */
  furthest = -1;
  readonly #looksAhead: boolean;
  readonly #exactMemo: ExactMemo | null;
  readonly #hashMemo: HashMemo;
  readonly #demand: ValueDemand;
  readonly #zobristHigh: Int32Array;
  readonly #zobristLow: Int32Array;
  /** A doubly linked list of the remaining events. Its sentinel head has the index `events.length`. */
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  readonly #head: number;
  /** For each row of `problem.rows`, the indexes of its call event and its return event. */
  readonly #callAt: Int32Array;
  readonly #returnAt: Int32Array;
  readonly #isPlaced: Uint8Array;
  readonly #stackRowIndex: Int32Array;
  readonly #stackState: Int32Array;
  readonly #stackForced: Uint8Array;
  /** Element i is the greatest row index among stack entries 0 to i. */
  readonly #stackMaxRowIndex: Int32Array;
  #depth = 0;
  #state = 0;
  #eventIndex: number;
  #requiredLeft: number;
  #hashHigh = 0;
  #hashLow = 0;
  /** The longest valid order so far, as indexes in `problem.rows`. */
  #best: Int32Array = new Int32Array(0);
  #bestState = 0;
  #bestFurthest = -1;

  /**
   * `memo` is `exact`, or the number of hash slots (a power of two). With `looksAhead`, an order is
   * abandoned as soon as it overwrites a value that a later row reads, rather than at that read.
   */
  constructor(
    problem: PlacementProblem,
    { memo = MEMO_SLOTS_MAX, looksAhead = true }: OrderSearchOptions = {},
  ) {
    this.problem = problem;
    this.#looksAhead = looksAhead;
    this.states = new StateSpace(problem);
    this.#exactMemo = memo === "exact" ? new ExactMemo() : null;
    this.#hashMemo = new HashMemo(memo === "exact" ? MEMO_SLOTS_MAX : memo);
    this.#demand = new ValueDemand(problem);
    const { rows, events, required } = problem;
    const size = rows.length;
    this.#zobristHigh = randomWords(size, 0x2545f491);
    this.#zobristLow = randomWords(size, 0x6c078965);
    this.#head = events.length;
    this.#next = new Int32Array(events.length + 1);
    this.#previous = new Int32Array(events.length + 1);
    this.#callAt = new Int32Array(size);
    this.#returnAt = new Int32Array(size).fill(-1);
    for (let at = 0; at <= events.length; at++) {
      this.#next[at] = at === events.length ? 0 : at + 1;
      this.#previous[at] = at === 0 ? events.length : at - 1;
    }
    events.forEach((event, at) => {
      if (event >= 0) this.#callAt[event] = at;
      else this.#returnAt[~event] = at;
    });
    this.#isPlaced = new Uint8Array(size);
    this.#stackRowIndex = new Int32Array(size);
    this.#stackState = new Int32Array(size);
    this.#stackForced = new Uint8Array(size);
    this.#stackMaxRowIndex = new Int32Array(size);
    this.#requiredLeft = required.reduce((sum, one) => sum + one, 0);
    this.#eventIndex = this.#next[this.#head] ?? 0;
  }

  /** Continues for at most `stepsMax` steps. */
  run(stepsMax: number): SearchOutcome {
    const stepLimit = this.steps + stepsMax;
    while (this.#requiredLeft > 0) {
      if (this.steps >= stepLimit) return "more";
      this.steps++;
      const event =
        this.#eventIndex === this.#head ? -1 : (this.problem.events[this.#eventIndex] ?? -1);
      if (event < 0) {
        this.#recordDeadEnd(this.#eventIndex);
        if (!this.#backtrack()) return "none";
      } else if (!this.#advance(event)) return "noRoom";
    }
    return "order";
  }

  /**
   * Handles a call event: appends its row to the order if that is valid, and otherwise skips it.
   * Returns false at the memory limit.
   */
  #advance(rowIndex: number): boolean {
    const state = this.#stepTo(rowIndex);
    if (state === POOL_FULL || (this.#exactMemo ?? this.#hashMemo).isFull) return false;
    if (state !== NO_STATE && this.#tryPlace(rowIndex, state)) {
      this.#eventIndex = this.#next[this.#head] ?? 0;
    } else {
      this.#eventIndex = this.#next[this.#eventIndex] ?? 0;
    }
    return true;
  }

  /** The rows of the longest order that was found, and the state after it. */
  best(): { readonly rows: readonly number[]; readonly state: number } {
    const rows = Array.from(this.#best, (rowIndex) => this.problem.rows[rowIndex] ?? 0);
    return { rows, state: this.#bestState };
  }

  /** The index in `problem.rows` of the row whose return event is `furthest`, or -1. */
  culprit(): number {
    const event = this.problem.events[this.furthest];
    return event === undefined ? -1 : ~event;
  }

  #stepTo(rowIndex: number): number {
    const { rows, required } = this.problem;
    if (required[rowIndex] === 0 && !this.#mayPlace(rowIndex)) return NO_STATE;
    const state = this.states.step(this.#state, rows[rowIndex] ?? 0);
    // An optional row that changes nothing can be left out.
    return state === this.#state && required[rowIndex] === 0 ? NO_STATE : state;
  }

  /** Whether an optional row is worth trying. */
  #mayPlace(rowIndex: number): boolean {
    const { rows, after, otherBranch, startsAnywhere } = this.problem;
    if (startsAnywhere && this.#writesOnlyUnknownCells(rows[rowIndex] ?? 0)) return false;
    const predecessor = after[rowIndex] ?? -1;
    const otherBranchIndex = otherBranch[rowIndex] ?? -1;
    if (predecessor !== -1 && this.#isPlaced[predecessor] === 0) return false;
    if (otherBranchIndex !== -1 && this.#isPlaced[otherBranchIndex] === 1) return false;
    return !this.#isRedundantOverwrite(rowIndex);
  }

  /**
   * Whether the row would only replace one value that nobody reads with another, while the key's
   * revision is unknown. Such a write cannot make any other row valid.
   */
  #isRedundantOverwrite(rowIndex: number): boolean {
    const { rows, table, partition, isSpare, isSeen } = this.problem;
    if (isSpare[rowIndex] === 0) return false;
    const cell = table.termCell[table.firstTerm[rows[rowIndex] ?? 0] ?? 0] ?? 0;
    const current = this.states.valueAt(this.#state, cell);
    if (current < 0 || isSeen[current - partition.firstValue] === 1) return false;
    return this.states.revisionAt(this.#state, cell) < 0;
  }

  /**
   * Whether the row writes only to cells (keys) whose value is still unknown. An unknown value
   * already matches any read, so such a write cannot help another row.
   */
  #writesOnlyUnknownCells(row: number): boolean {
    const { table } = this.problem;
    const end = table.firstTerm[row + 1] ?? 0;
    for (let term = table.firstTerm[row] ?? 0; term < end; term++) {
      const current = this.states.valueAt(this.#state, table.termCell[term] ?? 0);
      if (table.termKind[term] === TERM_EFFECT && current !== ANYTHING) return false;
    }
    return true;
  }

  #tryPlace(rowIndex: number, state: number): boolean {
    const { rows, required, table } = this.problem;
    const row = rows[rowIndex] ?? 0;
    const isRequired = required[rowIndex] === 1;
    // Placing a valid read immediately never rules out a solution, so backtracking tries no
    // alternative to it.
    const isForced = isRequired && table.readOnly[row] === 1 && state === this.#state;
    this.#demand.remove(row, isRequired);
    if (!isForced) {
      this.#toggleHash(rowIndex);
      if (!this.#keepsNeededValues(row) || !this.#isNew(rowIndex, state)) {
        this.#toggleHash(rowIndex);
        this.#demand.restore(row, isRequired);
        return false;
      }
      this.#toggleHash(rowIndex);
    }
    this.#toggleHash(rowIndex);
    this.#unlink(rowIndex);
    this.#isPlaced[rowIndex] = 1;
    this.#stackRowIndex[this.#depth] = rowIndex;
    this.#stackState[this.#depth] = this.#state;
    this.#stackForced[this.#depth] = isForced ? 1 : 0;
    this.#stackMaxRowIndex[this.#depth] = Math.max(rowIndex, this.#maxPlacedIndex());
    this.#depth++;
    this.#state = state;
    if (isRequired) this.#requiredLeft--;
    return true;
  }

  /**
   * False if the row overwrites a value that a remaining row must read and that no remaining row
   * can write again.
   */
  #keepsNeededValues(row: number): boolean {
    if (!this.#looksAhead) return true;
    const { table } = this.problem;
    const end = table.firstTerm[row + 1] ?? 0;
    for (let term = table.firstTerm[row] ?? 0; term < end; term++) {
      if (table.termKind[term] !== TERM_EFFECT) continue;
      const current = this.states.valueAt(this.#state, table.termCell[term] ?? 0);
      if (current !== table.termValue[term] && !this.#demand.mayOverwrite(current)) return false;
    }
    return true;
  }

  #isNew(rowIndex: number, state: number): boolean {
    if (this.#exactMemo === null) return this.#hashMemo.add(state, this.#hashHigh, this.#hashLow);
    return this.#exactMemo.add(state, this.#placedRowsKey(rowIndex));
  }

  /**
   * Builds a memo key for the set of placed rows: the greatest placed index, followed by the lower
   * indexes that are not placed. There are few of those, so the key is short.
   */
  #placedRowsKey(rowIndex: number): string {
    const { events } = this.problem;
    const last = Math.max(rowIndex, this.#maxPlacedIndex());
    let text = `${last}`;
    for (let at = this.#next[this.#head] ?? 0; at !== this.#head; at = this.#next[at] ?? 0) {
      const event = events[at] ?? 0;
      if (event > last) break;
      if (event >= 0 && event !== rowIndex) text += `,${event}`;
    }
    return text;
  }

  #maxPlacedIndex(): number {
    return this.#depth === 0 ? -1 : (this.#stackMaxRowIndex[this.#depth - 1] ?? -1);
  }

  #recordDeadEnd(at: number): void {
    if (at !== this.#head && at > this.furthest) this.furthest = at;
    const reachedEvent = at === this.#head ? this.problem.events.length : at;
    if (reachedEvent < this.#bestFurthest) return;
    if (reachedEvent === this.#bestFurthest && this.#depth <= this.#best.length) return;
    // Large problems do not record the best order, because copying it would cost more than the
    // search.
    if (this.problem.rows.length > 4096) return;
    this.#bestFurthest = reachedEvent;
    this.#best = this.#stackRowIndex.slice(0, this.#depth);
    this.#bestState = this.#state;
  }

  /** Undoes placements back to the last choice point. Returns false if there is none. */
  #backtrack(): boolean {
    while (this.#depth > 0) {
      this.#depth--;
      const rowIndex = this.#stackRowIndex[this.#depth] ?? 0;
      const isRequired = this.problem.required[rowIndex] === 1;
      this.#state = this.#stackState[this.#depth] ?? 0;
      this.#toggleHash(rowIndex);
      this.#isPlaced[rowIndex] = 0;
      this.#demand.restore(this.problem.rows[rowIndex] ?? 0, isRequired);
      if (isRequired) this.#requiredLeft++;
      this.#relink(rowIndex);
      if (this.#stackForced[this.#depth] === 1) continue;
      this.#eventIndex = this.#next[this.#callAt[rowIndex] ?? 0] ?? 0;
      return true;
    }
    return false;
  }

  #toggleHash(rowIndex: number): void {
    this.#hashHigh ^= this.#zobristHigh[rowIndex] ?? 0;
    this.#hashLow ^= this.#zobristLow[rowIndex] ?? 0;
  }

  #unlink(rowIndex: number): void {
    this.#drop(this.#callAt[rowIndex] ?? 0);
    const at = this.#returnAt[rowIndex] ?? -1;
    if (at !== -1) this.#drop(at);
  }

  #relink(rowIndex: number): void {
    const at = this.#returnAt[rowIndex] ?? -1;
    if (at !== -1) this.#putBack(at);
    this.#putBack(this.#callAt[rowIndex] ?? 0);
  }

  #drop(at: number): void {
    const next = this.#next[at] ?? 0;
    const previous = this.#previous[at] ?? 0;
    this.#next[previous] = next;
    this.#previous[next] = previous;
  }

  #putBack(at: number): void {
    this.#next[this.#previous[at] ?? 0] = at;
    this.#previous[this.#next[at] ?? 0] = at;
  }
}

/** Seeded, so that the same history is always searched in the same steps. */
function randomWords(count: number, seed: number): Int32Array {
  const words = new Int32Array(count);
  let state = seed;
  for (let at = 0; at < count; at++) {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    words[at] = state;
  }
  return words;
}
