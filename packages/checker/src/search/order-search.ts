import { ExactMemo, HashMemo, MEMO_SLOTS_MAX } from "./memo.ts";
import type { PlacementProblem } from "./placement-problem.ts";
import { RemainingValueUses } from "./placement-problem.ts";
import { POOL_FULL, INVALID_STEP, StateSpace } from "./state-space.ts";
import { UNKNOWN_VALUE, ACCESS_WRITE } from "../model/operation-table.ts";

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
 * Searches for a linearization: an order of operations that respects real time and is valid for the
 * state machine. It uses Wing & Gong's backtracking algorithm with Lowe's memoization, and is
 * resumable.
 * To "place" an operation is to append it to the order. Required operations are known to have taken
 * effect, and must all be placed. Optional ones may be left out.
 * `problem.events` lists the calls and returns in time order. Operation i's call is encoded as `i`,
 * and its return as `~i`.
 */
export class OrderSearch {
  readonly problem: PlacementProblem;
  readonly states: StateSpace;
  steps = 0;
  /**
   * The index in `problem.events` of the latest return at which the search had to backtrack,
   * because the returning operation was not placed. The events before that return have a valid
   * order. -1 until the search first backtracks at a return.
   */
  furthestEvent = -1;
  readonly #looksAhead: boolean;
  readonly #exactMemo: ExactMemo | null;
  readonly #hashMemo: HashMemo;
  /** For each value, how many unplaced operations must read it, and how many may write it. */
  readonly #remainingValueUses: RemainingValueUses;
  /**
   * Two random 32-bit words per operation. The XOR of all placed operations' words is a hash of the
   * set of placed operations (Zobrist hashing).
   */
  readonly #zobristHigh: Int32Array;
  readonly #zobristLow: Int32Array;
  /** A doubly linked list of the remaining events. Its sentinel head has the index `events.length`. */
  readonly #next: Int32Array;
  readonly #previous: Int32Array;
  readonly #head: number;
  /** For each operation of `problem.opIds`, the indexes of its call event and its return event. */
  readonly #callEventIndexes: Int32Array;
  readonly #returnEventIndexes: Int32Array;
  readonly #isPlaced: Uint8Array;
  /**
   * The backtracking stack, as parallel arrays: each placed operation, the state before it, and
   * whether it was "forced", which means that no alternative needs trying.
   */
  readonly #stackOpIndex: Int32Array;
  readonly #stackState: Int32Array;
  readonly #stackForced: Uint8Array;
  /** Element i is the greatest operation index among stack entries 0 to i. */
  readonly #stackMaxOpIndex: Int32Array;
  #depth = 0;
  #state = 0;
  #eventIndex: number;
  #requiredLeft: number;
  #hashHigh = 0;
  #hashLow = 0;
  /** The longest valid order so far, as indexes in `problem.opIds`. */
  #longestOrder: Int32Array = new Int32Array(0);
  #longestOrderState = 0;
  /** The index of the event at which the search could not extend `#longestOrder`, or -1. */
  #longestOrderDeadEndIndex = -1;

  /**
   * `memo` selects how visited search states are remembered. With `"exact"`, they are stored in
   * full. With a number, which must be a power of two, only their hashes are stored, in a table of
   * that size.
   * With `looksAhead`, an order is abandoned as soon as it overwrites a value that a later
   * operation must read. Without that option, the order fails only when the search reaches the
   * read.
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
    this.#remainingValueUses = new RemainingValueUses(problem);
    const { opIds, events, required } = problem;
    const size = opIds.length;
    this.#zobristHigh = randomWords(size, 0x2545f491);
    this.#zobristLow = randomWords(size, 0x6c078965);
    this.#head = events.length;
    this.#next = new Int32Array(events.length + 1);
    this.#previous = new Int32Array(events.length + 1);
    this.#callEventIndexes = new Int32Array(size);
    this.#returnEventIndexes = new Int32Array(size).fill(-1);
    for (let at = 0; at <= events.length; at++) {
      this.#next[at] = at === events.length ? 0 : at + 1;
      this.#previous[at] = at === 0 ? events.length : at - 1;
    }
    events.forEach((event, at) => {
      if (event >= 0) this.#callEventIndexes[event] = at;
      else this.#returnEventIndexes[~event] = at;
    });
    this.#isPlaced = new Uint8Array(size);
    this.#stackOpIndex = new Int32Array(size);
    this.#stackState = new Int32Array(size);
    this.#stackForced = new Uint8Array(size);
    this.#stackMaxOpIndex = new Int32Array(size);
    this.#requiredLeft = required.reduce((sum, flag) => sum + flag, 0);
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
      } else if (!this.#placeOrSkip(event)) return "noRoom";
    }
    return "order";
  }

  /**
   * Handles a call event: appends its operation to the order if that is valid, and otherwise skips
   * it. Returns false at the memory limit.
   */
  #placeOrSkip(opIndex: number): boolean {
    const state = this.#stateAfter(opIndex);
    if (state === POOL_FULL || (this.#exactMemo ?? this.#hashMemo).isFull) return false;
    if (state !== INVALID_STEP && this.#tryPlace(opIndex, state)) {
      this.#eventIndex = this.#next[this.#head] ?? 0;
    } else {
      this.#eventIndex = this.#next[this.#eventIndex] ?? 0;
    }
    return true;
  }

  /** The operations of the longest order that was found, and the state after it. */
  longestOrder(): { readonly opIds: readonly number[]; readonly state: number } {
    const opIds = Array.from(this.#longestOrder, (opIndex) => this.problem.opIds[opIndex] ?? 0);
    return { opIds, state: this.#longestOrderState };
  }

  /** The index in `problem.opIds` of the operation that returns at `furthestEvent`, or -1. */
  unplaceableOpIndex(): number {
    const event = this.problem.events[this.furthestEvent];
    return event === undefined ? -1 : ~event;
  }

  #stateAfter(opIndex: number): number {
    const { opIds, required } = this.problem;
    if (required[opIndex] === 0 && !this.#isWorthTrying(opIndex)) return INVALID_STEP;
    const state = this.states.step(this.#state, opIds[opIndex] ?? 0);
    // An optional operation that changes nothing can be left out.
    return state === this.#state && required[opIndex] === 0 ? INVALID_STEP : state;
  }

  /**
   * Whether an optional operation is worth trying. Interchangeable writes are tried in one fixed
   * order (`predecessorOf`). A transaction with an unknown outcome appears as two operations: its
   * success branch and its failure branch. Only one of the two may be placed (`otherBranch`).
   */
  #isWorthTrying(opIndex: number): boolean {
    const { opIds, predecessorOf, otherBranch, isInitialStateUnknown } = this.problem;
    if (isInitialStateUnknown && this.#writesOnlyUnknownKeys(opIds[opIndex] ?? 0)) return false;
    const predecessor = predecessorOf[opIndex] ?? -1;
    const otherBranchIndex = otherBranch[opIndex] ?? -1;
    if (predecessor !== -1 && this.#isPlaced[predecessor] === 0) return false;
    if (otherBranchIndex !== -1 && this.#isPlaced[otherBranchIndex] === 1) return false;
    return !this.#isRedundantOverwrite(opIndex);
  }

  /**
   * Whether no other operation could observe this write. That is so if nobody reads the key's
   * current value or the new one, and the key's revision is already unknown. Placing such a write
   * cannot make another operation valid.
   */
  #isRedundantOverwrite(opIndex: number): boolean {
    const { opIds, table, partition, writesUnreadValue, isValueRead } = this.problem;
    if (writesUnreadValue[opIndex] === 0) return false;
    const keyIndex = table.accessKeyIndex[table.firstAccess[opIds[opIndex] ?? 0] ?? 0] ?? 0;
    const current = this.states.valueAt(this.#state, keyIndex);
    if (current < 0 || isValueRead[current - partition.firstValueId] === 1) return false;
    return this.states.revisionAt(this.#state, keyIndex) < 0;
  }

  /**
   * Whether the operation writes only to keys whose value is still unknown. An unknown value
   * already matches any read, so such a write cannot help another operation.
   */
  #writesOnlyUnknownKeys(opId: number): boolean {
    const { table } = this.problem;
    const end = table.firstAccess[opId + 1] ?? 0;
    for (let access = table.firstAccess[opId] ?? 0; access < end; access++) {
      const current = this.states.valueAt(this.#state, table.accessKeyIndex[access] ?? 0);
      if (table.accessKind[access] === ACCESS_WRITE && current !== UNKNOWN_VALUE) return false;
    }
    return true;
  }

  #tryPlace(opIndex: number, state: number): boolean {
    const { opIds, required, table } = this.problem;
    const opId = opIds[opIndex] ?? 0;
    const isRequired = required[opIndex] === 1;
    // Placing a valid read immediately never rules out a solution, so backtracking tries no
    // alternative to it.
    const isForced = isRequired && table.readOnly[opId] === 1 && state === this.#state;
    this.#remainingValueUses.remove(opId, isRequired);
    if (!isForced) {
      this.#toggleHash(opIndex);
      if (!this.#keepsNeededValues(opId) || !this.#addToMemo(opIndex, state)) {
        this.#toggleHash(opIndex);
        this.#remainingValueUses.restore(opId, isRequired);
        return false;
      }
      this.#toggleHash(opIndex);
    }
    this.#toggleHash(opIndex);
    this.#unlinkOperation(opIndex);
    this.#isPlaced[opIndex] = 1;
    this.#stackOpIndex[this.#depth] = opIndex;
    this.#stackState[this.#depth] = this.#state;
    this.#stackForced[this.#depth] = isForced ? 1 : 0;
    this.#stackMaxOpIndex[this.#depth] = Math.max(opIndex, this.#maxPlacedIndex());
    this.#depth++;
    this.#state = state;
    if (isRequired) this.#requiredLeft--;
    return true;
  }

  /**
   * False if the operation overwrites a value that a remaining operation must read and that no
   * remaining operation can write again.
   */
  #keepsNeededValues(opId: number): boolean {
    if (!this.#looksAhead) return true;
    const { table } = this.problem;
    const end = table.firstAccess[opId + 1] ?? 0;
    for (let access = table.firstAccess[opId] ?? 0; access < end; access++) {
      if (table.accessKind[access] !== ACCESS_WRITE) continue;
      const current = this.states.valueAt(this.#state, table.accessKeyIndex[access] ?? 0);
      if (
        current !== table.accessValue[access] &&
        !this.#remainingValueUses.mayOverwrite(current)
      ) {
        return false;
      }
    }
    return true;
  }

  #addToMemo(opIndex: number, state: number): boolean {
    if (this.#exactMemo === null) return this.#hashMemo.add(state, this.#hashHigh, this.#hashLow);
    return this.#exactMemo.add(state, this.#placedOpsKey(opIndex));
  }

  /**
   * Builds a memo key for the set of placed operations: the greatest placed index, followed by the
   * lower indexes that are not placed. For example, {0, 1, 2, 4} becomes "4,3". Such gaps are few,
   * so the key is short.
   */
  #placedOpsKey(opIndex: number): string {
    const { events } = this.problem;
    const maxOpIndex = Math.max(opIndex, this.#maxPlacedIndex());
    let text = `${maxOpIndex}`;
    for (let at = this.#next[this.#head] ?? 0; at !== this.#head; at = this.#next[at] ?? 0) {
      const event = events[at] ?? 0;
      if (event > maxOpIndex) break;
      if (event >= 0 && event !== opIndex) text += `,${event}`;
    }
    return text;
  }

  #maxPlacedIndex(): number {
    return this.#depth === 0 ? -1 : (this.#stackMaxOpIndex[this.#depth - 1] ?? -1);
  }

  #recordDeadEnd(at: number): void {
    if (at !== this.#head && at > this.furthestEvent) this.furthestEvent = at;
    const reachedEvent = at === this.#head ? this.problem.events.length : at;
    if (reachedEvent < this.#longestOrderDeadEndIndex) return;
    if (
      reachedEvent === this.#longestOrderDeadEndIndex &&
      this.#depth <= this.#longestOrder.length
    ) {
      return;
    }
    // Do not record the longest order for a large problem, because copying the order would cost
    // more than the search.
    if (this.problem.opIds.length > 4096) return;
    this.#longestOrderDeadEndIndex = reachedEvent;
    this.#longestOrder = this.#stackOpIndex.slice(0, this.#depth);
    this.#longestOrderState = this.#state;
  }

  /** Undoes placements back to the last choice point. Returns false if there is none. */
  #backtrack(): boolean {
    while (this.#depth > 0) {
      this.#depth--;
      const opIndex = this.#stackOpIndex[this.#depth] ?? 0;
      const isRequired = this.problem.required[opIndex] === 1;
      this.#state = this.#stackState[this.#depth] ?? 0;
      this.#toggleHash(opIndex);
      this.#isPlaced[opIndex] = 0;
      this.#remainingValueUses.restore(this.problem.opIds[opIndex] ?? 0, isRequired);
      if (isRequired) this.#requiredLeft++;
      this.#relinkOperation(opIndex);
      if (this.#stackForced[this.#depth] === 1) continue;
      this.#eventIndex = this.#next[this.#callEventIndexes[opIndex] ?? 0] ?? 0;
      return true;
    }
    return false;
  }

  #toggleHash(opIndex: number): void {
    this.#hashHigh ^= this.#zobristHigh[opIndex] ?? 0;
    this.#hashLow ^= this.#zobristLow[opIndex] ?? 0;
  }

  #unlinkOperation(opIndex: number): void {
    this.#unlinkEvent(this.#callEventIndexes[opIndex] ?? 0);
    const at = this.#returnEventIndexes[opIndex] ?? -1;
    if (at !== -1) this.#unlinkEvent(at);
  }

  #relinkOperation(opIndex: number): void {
    const at = this.#returnEventIndexes[opIndex] ?? -1;
    if (at !== -1) this.#relinkEvent(at);
    this.#relinkEvent(this.#callEventIndexes[opIndex] ?? 0);
  }

  #unlinkEvent(at: number): void {
    const next = this.#next[at] ?? 0;
    const previous = this.#previous[at] ?? 0;
    this.#next[previous] = next;
    this.#previous[next] = previous;
  }

  #relinkEvent(at: number): void {
    this.#next[this.#previous[at] ?? 0] = at;
    this.#previous[this.#next[at] ?? 0] = at;
  }
}

/**
 * Generates pseudo-random 32-bit words from `seed`, so that every search of the same history takes
 * the same steps.
 */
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
