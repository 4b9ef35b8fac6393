import type { PlacementProblem } from "./placement-problem.ts";
import type { SearchOutcome } from "./order-search.ts";
import { POOL_FULL, NO_STATE, StateSpace } from "./state-space.ts";
import { TERM_EFFECT, TERM_GUARD } from "../model/terms.ts";

/** Maximum number of open rows: operations that have been called but have not returned. */
const OPEN_MAX = 62;
/** Maximum number of partial linearizations kept at a time. */
const CANDIDATES_MAX = 400_000;

/** A partial linearization: a state, and a two-word bit set of the open rows already placed. */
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
   * For each of the {@link OPEN_MAX} bits, its row's place (index in `problem.rows`), or -1 if the
   * bit is free.
   */
  readonly #open: Int32Array = new Int32Array(OPEN_MAX).fill(-1);
  readonly #bitOf: Int32Array;
  /** By value: the number of rows not yet called that must observe it, or may write it. */
  readonly #futureReaders: Int32Array;
  readonly #futureWriters: Int32Array;
  /** By value: the total number of rows that write it. */
  readonly #writers: Int32Array;
  /**
   * The candidates still to be expanded at the current return event, kept so that the search can
   * resume.
   */
  #pending: Candidate[] | null = null;
  #reached: Candidate[] = [];
  #seen = new Set<string>();

  constructor(problem: PlacementProblem) {
    this.problem = problem;
    this.states = new StateSpace(problem);
    this.#bitOf = new Int32Array(problem.rows.length).fill(-1);
    const { firstValue, endValue } = problem.partition;
    this.#futureReaders = new Int32Array(endValue - firstValue);
    this.#futureWriters = new Int32Array(endValue - firstValue);
    for (let place = 0; place < problem.rows.length; place++) this.#updateFutureCounts(place, 1);
    this.#writers = this.#futureWriters.slice();
  }

  run(stepsMax: number): SearchOutcome {
    const until = this.steps + stepsMax;
    const { events } = this.problem;
    while (this.#eventIndex < events.length) {
      const event = events[this.#eventIndex] ?? 0;
      if (event >= 0) {
        if (!this.#openRow(event)) return "noRoom";
      } else {
        const outcome = this.#handleReturn(~event, until);
        if (outcome !== "order") return outcome;
      }
      this.#eventIndex++;
    }
    return "order";
  }

  #openRow(place: number): boolean {
    const bit = this.#open.indexOf(-1);
    if (bit === -1) return false;
    this.#open[bit] = place;
    this.#bitOf[place] = bit;
    this.#updateFutureCounts(place, -1);
    return true;
  }

  /** Keeps the candidates that can include a row, now that it has returned. */
  #handleReturn(place: number, until: number): SearchOutcome {
    const bit = this.#bitOf[place] ?? 0;
    if (this.#pending === null) {
      this.#pending = this.#candidates;
      this.#reached = [];
      this.#seen = new Set();
    }
    const pending = this.#pending;
    for (let candidate = pending.pop(); candidate !== undefined; candidate = pending.pop()) {
      if (hasBit(candidate, bit)) {
        this.#reached.push(candidate);
        continue;
      }
      if (!this.#expand(candidate, pending)) return "noRoom";
      if (this.steps >= until) return "more";
    }
    if (this.#reached.length === 0) {
      this.furthest = this.#eventIndex;
      return "none";
    }
    this.#candidates = distinct(this.#reached.map((candidate) => withoutBit(candidate, bit)));
    this.#pending = null;
    this.#open[bit] = -1;
    return "order";
  }

  /** Adds the candidates that are one row longer. */
  #expand(candidate: Candidate, pending: Candidate[]): boolean {
    for (let bit = 0; bit < OPEN_MAX; bit++) {
      const place = this.#open[bit] ?? -1;
      if (place === -1 || hasBit(candidate, bit) || !this.#mayPlace(candidate, place)) continue;
      const state = this.#stepTo(candidate, place);
      if (state === POOL_FULL) return false;
      if (state === NO_STATE) continue;
      const longer = withBit(candidate, bit, state);
      if (!this.#isSeen(longer)) pending.push(longer);
      // A read that is valid now is placed now, so no alternative needs exploring.
      const { rows, table } = this.problem;
      if (state === candidate.state && table.readOnly[rows[place] ?? 0] === 1) return true;
      if (this.#seen.size > CANDIDATES_MAX) return false;
    }
    return true;
  }

  #stepTo(candidate: Candidate, place: number): number {
    this.steps++;
    const row = this.problem.rows[place] ?? 0;
    const state = this.states.step(candidate.state, row);
    if (state === POOL_FULL || state === NO_STATE) return state;
    if (!this.#keepsNeededValues(candidate.state, row)) return NO_STATE;
    // An optional row that changes nothing can be left out.
    return state === candidate.state && this.problem.required[place] === 0 ? NO_STATE : state;
  }

  #isSeen({ state, low, high }: Candidate): boolean {
    const key = `${state} ${low} ${high}`;
    if (this.#seen.has(key)) return true;
    this.#seen.add(key);
    return false;
  }

  #mayPlace(candidate: Candidate, place: number): boolean {
    const { required, after, otherBranch } = this.problem;
    if (required[place] === 1) return true;
    const first = after[place] ?? -1;
    const other = otherBranch[place] ?? -1;
    if (first !== -1 && !this.#isPlaced(candidate, first)) return false;
    return other === -1 || !this.#isPlaced(candidate, other);
  }

  #isPlaced(candidate: Candidate, place: number): boolean {
    const bit = this.#bitOf[place] ?? -1;
    return bit !== -1 && hasBit(candidate, bit);
  }

  #keepsNeededValues(state: number, row: number): boolean {
    const { table, partition } = this.problem;
    const end = table.firstTerm[row + 1] ?? 0;
    for (let term = table.firstTerm[row] ?? 0; term < end; term++) {
      if (table.termKind[term] !== TERM_EFFECT) continue;
      const held = this.states.valueAt(state, table.termCell[term] ?? 0);
      if (held < 0 || held === table.termValue[term]) continue;
      const at = held - partition.firstValue;
      const isWanted = (this.#futureReaders[at] ?? 0) > 0;
      // If the value has only one writer, that writer is already placed, since the state holds the
      // value.
      const isLast = (this.#futureWriters[at] ?? 0) === 0 && (this.#writers[at] ?? 0) <= 1;
      if (isWanted && isLast) return false;
    }
    return true;
  }

  #updateFutureCounts(place: number, by: number): void {
    const { rows, required, table, partition } = this.problem;
    const row = rows[place] ?? 0;
    const end = table.firstTerm[row + 1] ?? 0;
    for (let term = table.firstTerm[row] ?? 0; term < end; term++) {
      const at = (table.termValue[term] ?? -1) - partition.firstValue;
      if ((table.termValue[term] ?? -1) < 0) continue;
      const kind = table.termKind[term];
      if (kind === TERM_EFFECT) this.#futureWriters[at] = (this.#futureWriters[at] ?? 0) + by;
      else if (kind === TERM_GUARD && required[place] === 1) {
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
