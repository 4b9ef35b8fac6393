import type { PlacementProblem } from "./placement-problem.ts";
import type { SearchOutcome } from "./order-search.ts";
import { POOL_FULL, INVALID_STEP, StateSpace } from "./state-space.ts";
import { ACCESS_WRITE, ACCESS_MATCH } from "../model/operation-table.ts";

/** Maximum number of open operations: those that have been called but have not returned. */
const OPEN_OPERATIONS_MAX = 62;
/** Maximum number of partial linearizations kept at a time. */
const CANDIDATES_MAX = 400_000;

/**
 * A partial linearization. `state` is the ID of the state that it leads to. `lowBits` and
 * `highBits` are the two halves of a bit set, which marks the open operations that it already
 * includes.
 */
interface Candidate {
  readonly state: number;
  readonly lowBits: number;
  readonly highBits: number;
}

/**
 * Searches for a linearization with Lowe's just-in-time algorithm. The search visits the history's
 * call events and return events in time order. When an operation returns, the search keeps only the
 * partial linearizations that can include that operation. Appending an operation to a partial
 * linearization is called "placing" it.
 *
 * Memory use depends on the number of concurrent operations, not on the total. The search is
 * resumable.
 */
export class JustInTimeSearch {
  readonly problem: PlacementProblem;
  readonly states: StateSpace;
  steps = 0;
  /**
   * If no linearization exists: the index of the return event at which the last candidates were
   * eliminated.
   */
  furthestEvent = -1;
  #candidates: Candidate[] = [{ state: 0, lowBits: 0, highBits: 0 }];
  #eventIndex = 0;
  /**
   * Each open operation is assigned one bit of the candidates' bit sets. This maps the bit to the
   * operation's index in `problem.opIds`, or to -1 if the bit is free.
   */
  readonly #openOpByBit: Int32Array = new Int32Array(OPEN_OPERATIONS_MAX).fill(-1);
  readonly #bitByOp: Int32Array;
  /** For each value, how many of the operations that are not yet called must read it. */
  readonly #futureReaders: Int32Array;
  /** For each value, how many of the operations that are not yet called may write it. */
  readonly #futureWriters: Int32Array;
  /** For each value, the total number of operations that write it. */
  readonly #totalWriters: Int32Array;
  /**
   * The candidates still to be expanded at the current return event, kept so that the search can
   * resume.
   */
  #candidatesToExpand: Candidate[] | null = null;
  #survivingCandidates: Candidate[] = [];
  #visited = new Set<string>();

  constructor(problem: PlacementProblem) {
    this.problem = problem;
    this.states = new StateSpace(problem);
    this.#bitByOp = new Int32Array(problem.opIds.length).fill(-1);
    const { firstValueId, endValueId } = problem.partition;
    this.#futureReaders = new Int32Array(endValueId - firstValueId);
    this.#futureWriters = new Int32Array(endValueId - firstValueId);
    for (let opIndex = 0; opIndex < problem.opIds.length; opIndex++) {
      this.#updateFutureCounts(opIndex, 1);
    }
    this.#totalWriters = this.#futureWriters.slice();
  }

  /**
   * Searches for about `stepsMax` more steps. Returns:
   * - `order`: a linearization exists.
   * - `none`: no linearization exists.
   * - `more`: the steps ran out; call again to continue.
   * - `noRoom`: a memory limit was reached.
   */
  run(stepsMax: number): SearchOutcome {
    const stepLimit = this.steps + stepsMax;
    const { events } = this.problem;
    while (this.#eventIndex < events.length) {
      const event = events[this.#eventIndex] ?? 0;
      if (event >= 0) {
        if (!this.#handleCall(event)) return "noRoom";
      } else {
        const outcome = this.#handleReturn(~event, stepLimit);
        if (outcome !== "order") return outcome;
      }
      this.#eventIndex++;
    }
    return "order";
  }

  #handleCall(opIndex: number): boolean {
    const bit = this.#openOpByBit.indexOf(-1);
    if (bit === -1) return false;
    this.#openOpByBit[bit] = opIndex;
    this.#bitByOp[opIndex] = bit;
    this.#updateFutureCounts(opIndex, -1);
    return true;
  }

  /** Keeps the candidates that can include an operation, now that it has returned. */
  #handleReturn(opIndex: number, stepLimit: number): SearchOutcome {
    const bit = this.#bitByOp[opIndex] ?? 0;
    if (this.#candidatesToExpand === null) {
      this.#candidatesToExpand = this.#candidates;
      this.#survivingCandidates = [];
      this.#visited = new Set();
    }
    const pending = this.#candidatesToExpand;
    for (let candidate = pending.pop(); candidate !== undefined; candidate = pending.pop()) {
      if (hasBit(candidate, bit)) {
        this.#survivingCandidates.push(candidate);
        continue;
      }
      if (!this.#expand(candidate, pending)) return "noRoom";
      if (this.steps >= stepLimit) return "more";
    }
    if (this.#survivingCandidates.length === 0) {
      this.furthestEvent = this.#eventIndex;
      return "none";
    }
    this.#candidates = distinct(
      this.#survivingCandidates.map((candidate) => withoutBit(candidate, bit)),
    );
    this.#candidatesToExpand = null;
    this.#openOpByBit[bit] = -1;
    return "order";
  }

  /**
   * Extends the candidate by one open operation in each valid way, and adds the results to
   * `pending`. Returns false at the memory limit.
   */
  #expand(candidate: Candidate, pending: Candidate[]): boolean {
    for (let bit = 0; bit < OPEN_OPERATIONS_MAX; bit++) {
      const opIndex = this.#openOpByBit[bit] ?? -1;
      if (opIndex === -1 || hasBit(candidate, bit) || !this.#mayPlace(candidate, opIndex)) continue;
      const state = this.#stateAfterPlacing(candidate, opIndex);
      if (state === POOL_FULL) return false;
      if (state === INVALID_STEP) continue;
      const extendedCandidate = withBit(candidate, bit, state);
      if (!this.#checkAndMarkVisited(extendedCandidate)) pending.push(extendedCandidate);
      // A read that is valid now does not change the state, so it is always safe to place next. In
      // that case, the other open operations need not be tried here.
      const { opIds, table } = this.problem;
      if (state === candidate.state && table.readOnly[opIds[opIndex] ?? 0] === 1) return true;
      if (this.#visited.size > CANDIDATES_MAX) return false;
    }
    return true;
  }

  #stateAfterPlacing(candidate: Candidate, opIndex: number): number {
    this.steps++;
    const opId = this.problem.opIds[opIndex] ?? 0;
    const state = this.states.step(candidate.state, opId);
    if (state === POOL_FULL || state === INVALID_STEP) return state;
    if (!this.#keepsNeededValues(candidate.state, opId)) return INVALID_STEP;
    // An operation with an unknown outcome may never have taken effect. So there is no need to
    // place it where it would not change the state.
    return state === candidate.state && this.problem.required[opIndex] === 0 ? INVALID_STEP : state;
  }

  #checkAndMarkVisited({ state, lowBits, highBits }: Candidate): boolean {
    const key = `${state} ${lowBits} ${highBits}`;
    if (this.#visited.has(key)) return true;
    this.#visited.add(key);
    return false;
  }

  /**
   * Whether this operation may be placed next. Only operations with an unknown outcome are
   * restricted:
   * - Writes with the same effect are placed in one fixed order, because other orders give the same
   * result.
   * - A transaction's success and failure branches are separate operations, and at most one of them
   * may be placed.
   */
  #mayPlace(candidate: Candidate, opIndex: number): boolean {
    const { required, predecessorOf, otherBranch } = this.problem;
    if (required[opIndex] === 1) return true;
    const predecessor = predecessorOf[opIndex] ?? -1;
    const otherBranchIndex = otherBranch[opIndex] ?? -1;
    if (predecessor !== -1 && !this.#isPlaced(candidate, predecessor)) return false;
    return otherBranchIndex === -1 || !this.#isPlaced(candidate, otherBranchIndex);
  }

  #isPlaced(candidate: Candidate, opIndex: number): boolean {
    const bit = this.#bitByOp[opIndex] ?? -1;
    return bit !== -1 && hasBit(candidate, bit);
  }

  /**
   * False if the operation overwrites a value that a later operation must read and no operation can
   * write again.
   */
  #keepsNeededValues(state: number, opId: number): boolean {
    const { table, partition } = this.problem;
    const end = table.firstAccess[opId + 1] ?? 0;
    for (let access = table.firstAccess[opId] ?? 0; access < end; access++) {
      if (table.accessKind[access] !== ACCESS_WRITE) continue;
      const currentValue = this.states.valueAt(state, table.accessKeyIndex[access] ?? 0);
      if (currentValue < 0 || currentValue === table.accessValue[access]) continue;
      const valueIndex = currentValue - partition.firstValueId;
      const isReadLater = (this.#futureReaders[valueIndex] ?? 0) > 0;
      // The state holds this value, so if only one operation writes it, that operation is already
      // placed and cannot write it again.
      const cannotBeRewritten =
        (this.#futureWriters[valueIndex] ?? 0) === 0 && (this.#totalWriters[valueIndex] ?? 0) <= 1;
      if (isReadLater && cannotBeRewritten) return false;
    }
    return true;
  }

  #updateFutureCounts(opIndex: number, delta: number): void {
    const { opIds, required, table, partition } = this.problem;
    const opId = opIds[opIndex] ?? 0;
    const end = table.firstAccess[opId + 1] ?? 0;
    for (let access = table.firstAccess[opId] ?? 0; access < end; access++) {
      const valueIndex = (table.accessValue[access] ?? -1) - partition.firstValueId;
      if ((table.accessValue[access] ?? -1) < 0) continue;
      const kind = table.accessKind[access];
      if (kind === ACCESS_WRITE) {
        this.#futureWriters[valueIndex] = (this.#futureWriters[valueIndex] ?? 0) + delta;
      } else if (kind === ACCESS_MATCH && required[opIndex] === 1) {
        this.#futureReaders[valueIndex] = (this.#futureReaders[valueIndex] ?? 0) + delta;
      }
    }
  }
}

function hasBit(candidate: Candidate, bit: number): boolean {
  return bit < 31
    ? (candidate.lowBits & (1 << bit)) !== 0
    : (candidate.highBits & (1 << (bit - 31))) !== 0;
}

function withBit({ lowBits, highBits }: Candidate, bit: number, state: number): Candidate {
  if (bit < 31) return { state, lowBits: lowBits | (1 << bit), highBits };
  return { state, lowBits, highBits: highBits | (1 << (bit - 31)) };
}

function withoutBit({ state, lowBits, highBits }: Candidate, bit: number): Candidate {
  if (bit < 31) return { state, lowBits: lowBits & ~(1 << bit), highBits };
  return { state, lowBits, highBits: highBits & ~(1 << (bit - 31)) };
}

function distinct(candidates: readonly Candidate[]): Candidate[] {
  return [
    ...new Map(
      candidates.map((candidate) => [
        `${candidate.state} ${candidate.lowBits} ${candidate.highBits}`,
        candidate,
      ]),
    ).values(),
  ];
}
