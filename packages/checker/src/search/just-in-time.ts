import type { PlacementProblem } from "./placement-problem.ts";
import type { SearchOutcome } from "./order-search.ts";
import { POOL_FULL, NO_STATE, StateSpace } from "./state-space.ts";
import { TERM_EFFECT, TERM_GUARD } from "../model/terms.ts";

/** Maximum number of open rows: operations that have been called but have not returned. */
const OPEN_MAX = 62;
/** Maximum number of partial linearizations kept at a time. */
const CANDIDATES_MAX = 400_000;

/**
 * A partial linearization: the ID of the state that it leads to, and the open rows that it already
 * includes, as a bit set split into `low` and `high`.
 */
interface Candidate {
  readonly state: number;
  readonly low: number;
  readonly high: number;
}

/**
 * Lowe's just-in-time linearization: visits the returns in order, keeping every way to place the
 * rows that have returned. Its memory depends on the number of concurrent rows, not on the total.
 * The search is resumable.
 */
export class JustInTimeSearch {
  readonly problem: PlacementProblem;
  readonly states: StateSpace;
  steps = 0;
  /** If the search finds no order: the index of the return event that no linearization gets past. */
  furthest = -1;
  #candidates: Candidate[] = [{ state: 0, low: 0, high: 0 }];
  #eventIndex = 0;
  /**
   * Each open row is assigned one bit of the candidates' bit sets. This maps the bit to the row's
   * index in `problem.rows`, or to -1 if the bit is free.
   */
  readonly #openRowByBit: Int32Array = new Int32Array(OPEN_MAX).fill(-1);
  readonly #bitByRow: Int32Array;
  /** For each value, how many of the rows not yet called must read it, and how many may write it. */
  readonly #futureReaders: Int32Array;
  readonly #futureWriters: Int32Array;
  /** For each value, the total number of rows that write it. */
  readonly #writers: Int32Array;
  /**
   * The candidates still to be expanded at the current return event, kept so that the search can
   * resume.
   */
  #pending: Candidate[] | null = null;
  #survivingCandidates: Candidate[] = [];
  #seen = new Set<string>();

  constructor(problem: PlacementProblem) {
    this.problem = problem;
    this.states = new StateSpace(problem);
    this.#bitByRow = new Int32Array(problem.rows.length).fill(-1);
    const { firstValue, endValue } = problem.partition;
    this.#futureReaders = new Int32Array(endValue - firstValue);
    this.#futureWriters = new Int32Array(endValue - firstValue);
    for (let rowIndex = 0; rowIndex < problem.rows.length; rowIndex++) {
      this.#updateFutureCounts(rowIndex, 1);
    }
    this.#writers = this.#futureWriters.slice();
  }

  run(stepsMax: number): SearchOutcome {
    const stepLimit = this.steps + stepsMax;
    const { events } = this.problem;
    while (this.#eventIndex < events.length) {
      const event = events[this.#eventIndex] ?? 0;
      if (event >= 0) {
        if (!this.#openRow(event)) return "noRoom";
      } else {
        const outcome = this.#handleReturn(~event, stepLimit);
        if (outcome !== "order") return outcome;
      }
      this.#eventIndex++;
    }
    return "order";
  }

  #openRow(rowIndex: number): boolean {
    const bit = this.#openRowByBit.indexOf(-1);
    if (bit === -1) return false;
    this.#openRowByBit[bit] = rowIndex;
    this.#bitByRow[rowIndex] = bit;
    this.#updateFutureCounts(rowIndex, -1);
    return true;
  }

  /** Keeps the candidates that can include a row, now that it has returned. */
  #handleReturn(rowIndex: number, stepLimit: number): SearchOutcome {
    const bit = this.#bitByRow[rowIndex] ?? 0;
    if (this.#pending === null) {
      this.#pending = this.#candidates;
      this.#survivingCandidates = [];
      this.#seen = new Set();
    }
    const pending = this.#pending;
    for (let candidate = pending.pop(); candidate !== undefined; candidate = pending.pop()) {
      if (hasBit(candidate, bit)) {
        this.#survivingCandidates.push(candidate);
        continue;
      }
      if (!this.#expand(candidate, pending)) return "noRoom";
      if (this.steps >= stepLimit) return "more";
    }
    if (this.#survivingCandidates.length === 0) {
      this.furthest = this.#eventIndex;
      return "none";
    }
    this.#candidates = distinct(
      this.#survivingCandidates.map((candidate) => withoutBit(candidate, bit)),
    );
    this.#pending = null;
    this.#openRowByBit[bit] = -1;
    return "order";
  }

  /**
   * Extends the candidate by one open row in each valid way, and adds the results to `pending`.
   * Returns false at the memory limit.
   */
  #expand(candidate: Candidate, pending: Candidate[]): boolean {
    for (let bit = 0; bit < OPEN_MAX; bit++) {
      const rowIndex = this.#openRowByBit[bit] ?? -1;
      if (rowIndex === -1 || hasBit(candidate, bit) || !this.#mayPlace(candidate, rowIndex)) {
        continue;
      }
      const state = this.#stepTo(candidate, rowIndex);
      if (state === POOL_FULL) return false;
      if (state === NO_STATE) continue;
      const longer = withBit(candidate, bit, state);
      if (!this.#isSeen(longer)) pending.push(longer);
      // A read that is valid now is placed now, so no alternative needs exploring.
      const { rows, table } = this.problem;
      if (state === candidate.state && table.readOnly[rows[rowIndex] ?? 0] === 1) return true;
      if (this.#seen.size > CANDIDATES_MAX) return false;
    }
    return true;
  }

  #stepTo(candidate: Candidate, rowIndex: number): number {
    this.steps++;
    const row = this.problem.rows[rowIndex] ?? 0;
    const state = this.states.step(candidate.state, row);
    if (state === POOL_FULL || state === NO_STATE) return state;
    if (!this.#keepsNeededValues(candidate.state, row)) return NO_STATE;
    // An optional row that changes nothing can be left out.
    return state === candidate.state && this.problem.required[rowIndex] === 0 ? NO_STATE : state;
  }

  #isSeen({ state, low, high }: Candidate): boolean {
    const key = `${state} ${low} ${high}`;
    if (this.#seen.has(key)) return true;
    this.#seen.add(key);
    return false;
  }

  #mayPlace(candidate: Candidate, rowIndex: number): boolean {
    const { required, after, otherBranch } = this.problem;
    if (required[rowIndex] === 1) return true;
    const predecessor = after[rowIndex] ?? -1;
    const otherBranchIndex = otherBranch[rowIndex] ?? -1;
    if (predecessor !== -1 && !this.#isPlaced(candidate, predecessor)) return false;
    return otherBranchIndex === -1 || !this.#isPlaced(candidate, otherBranchIndex);
  }

  #isPlaced(candidate: Candidate, rowIndex: number): boolean {
    const bit = this.#bitByRow[rowIndex] ?? -1;
    return bit !== -1 && hasBit(candidate, bit);
  }

  /** False if the row overwrites a value that a later row must read and no row can write again. */
  #keepsNeededValues(state: number, row: number): boolean {
    const { table, partition } = this.problem;
    const end = table.firstTerm[row + 1] ?? 0;
    for (let term = table.firstTerm[row] ?? 0; term < end; term++) {
      if (table.termKind[term] !== TERM_EFFECT) continue;
      const currentValue = this.states.valueAt(state, table.termCell[term] ?? 0);
      if (currentValue < 0 || currentValue === table.termValue[term]) continue;
      const at = currentValue - partition.firstValue;
      const isReadLater = (this.#futureReaders[at] ?? 0) > 0;
      // The state holds this value, so if only one row writes it, that row is already placed and
      // cannot write it again.
      const cannotBeRewritten =
        (this.#futureWriters[at] ?? 0) === 0 && (this.#writers[at] ?? 0) <= 1;
      if (isReadLater && cannotBeRewritten) return false;
    }
    return true;
  }

  #updateFutureCounts(rowIndex: number, by: number): void {
    const { rows, required, table, partition } = this.problem;
    const row = rows[rowIndex] ?? 0;
    const end = table.firstTerm[row + 1] ?? 0;
    for (let term = table.firstTerm[row] ?? 0; term < end; term++) {
      const at = (table.termValue[term] ?? -1) - partition.firstValue;
      if ((table.termValue[term] ?? -1) < 0) continue;
      const kind = table.termKind[term];
      if (kind === TERM_EFFECT) this.#futureWriters[at] = (this.#futureWriters[at] ?? 0) + by;
      else if (kind === TERM_GUARD && required[rowIndex] === 1) {
        this.#futureReaders[at] = (this.#futureReaders[at] ?? 0) + by;
      }
    }
  }
}

function hasBit(candidate: Candidate, bit: number): boolean {
  return bit < 31 ? (candidate.low & (1 << bit)) !== 0 : (candidate.high & (1 << (bit - 31))) !== 0;
}

function withBit({ low, high }: Candidate, bit: number, state: number): Candidate {
  if (bit < 31) return { state, low: low | (1 << bit), high };
  return { state, low, high: high | (1 << (bit - 31)) };
}

function withoutBit({ state, low, high }: Candidate, bit: number): Candidate {
  if (bit < 31) return { state, low: low & ~(1 << bit), high };
  return { state, low, high: high & ~(1 << (bit - 31)) };
}

function distinct(candidates: readonly Candidate[]): Candidate[] {
  return [
    ...new Map(
      candidates.map((candidate) => [
        `${candidate.state} ${candidate.low} ${candidate.high}`,
        candidate,
      ]),
    ).values(),
  ];
}
