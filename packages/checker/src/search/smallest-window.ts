import { isExcludedFromSearch } from "../model/bound-indeterminate.ts";
import type { CompiledHistory, Partition } from "../model/compiled-history.ts";
import { OrderSearch } from "./order-search.ts";
import type { ChosenOperation } from "./placement-problem.ts";
import { createProblem } from "./placement-problem.ts";
import type { OperationTable } from "../model/operation-table.ts";
import { ABSENT, PRESENT, ACCESS_WRITE, ACCESS_MISMATCH } from "../model/operation-table.ts";

/**
 * A small set of operations that proves a history is not linearizable. The operations contradict
 * each other: no sequential order of them explains their results.
 */
export interface Window {
  /** The completed operations that have no valid order, sorted by call time. */
  readonly opIds: readonly number[];
  /** The operation in {@link opIds} that the search could not fit into a valid order. */
  readonly unplaceableOpId: number;
  /** The longest valid order found, which leads up to the contradiction. */
  readonly longestOrder: readonly number[];
  /** Whether the operations contradict each other regardless of the keys' initial values. */
  readonly isInitialStateUnknown: boolean;
}

/** The default step limit of one search. */
const STEPS_PER_SEARCH = 100_000;
const STEPS_PER_LARGE_SEARCH = 5_000_000;
/** The step limit of all searches together. */
const TOTAL_STEPS_MAX = 15_000_000;
const SEARCHES_MAX = 2_000;
/**
 * The checker first replays the operations in the order that the cluster reported. If the replay
 * fails at an operation, that operation is suspected of being part of a contradiction. The search
 * near the suspected operation looks back over at most this many operations.
 */
const LOOKBACK_OPS_MAX = 4_096;
const STEPS_PER_LOOKBACK_SEARCH = 20_000;

/**
 * Where to look for a contradiction.
 * - `validUntil`: a valid order exists up to this time.
 * - `opIds`: these operations are known to have no valid order.
 * - `suspect`: this operation may be near a contradiction.
 */
export type WindowHint =
  | { readonly validUntil: number }
  | { readonly opIds: readonly number[] }
  | { readonly suspect: number };

/**
 * Shrinks a set of operations that has no valid order to a small subset (a window) that also has
 * none. Returns null if the search finds an order or runs out of steps.
 * Each reduction can only make an order easier to find: operations that ended before the window are
 * replaced by an arbitrary start state, reads are dropped, and writes become optional. The search
 * also compares visited states exactly, so no hash collision can hide an order. A window without an
 * order therefore proves that the whole history has none.
 */
export function smallestViolatingWindow(
  compiled: CompiledHistory,
  partition: Partition,
  hint: WindowHint,
): Window | null {
  return new Shrinker(compiled, partition).run(hint);
}

class Shrinker {
  readonly #compiled: CompiledHistory;
  /** The group of keys that is being checked, with its operations. */
  readonly #partition: Partition;
  #steps = 0;
  #searches = 0;
  #isInitialStateUnknown = false;

  constructor(compiled: CompiledHistory, partition: Partition) {
    this.#compiled = compiled;
    this.#partition = partition;
  }

  run(hint: WindowHint): Window | null {
    const contradictingOps = this.#findContradiction(hint);
    if (contradictingOps === null) return null;
    return this.#toWindow(this.#dropOneByOne(this.#dropInChunks(contradictingOps)));
  }

  #findContradiction(hint: WindowHint): readonly ChosenOperation[] | null {
    if ("opIds" in hint) return this.#findAmongOps(hint.opIds);
    return "suspect" in hint
      ? this.#findNearSuspect(hint.suspect)
      : this.#findInShortestPrefix(hint.validUntil);
  }

  /**
   * Looks for a contradiction among the last operations that were called before the suspected
   * operation ended. The keys may start with any values.
   */
  #findNearSuspect(suspect: number): readonly ChosenOperation[] | null {
    const prefix = this.#opsUntil(this.#compiled.table.endTime[suspect] ?? 0);
    const shortest = this.#shortestSuffix(prefix, LOOKBACK_OPS_MAX, STEPS_PER_LOOKBACK_SEARCH);
    return shortest === prefix ? null : shortest;
  }

  /**
   * Looks for a contradiction among the given operations. They are required: an order must include
   * them. All other writes are optional: an order may leave them out.
   */
  #findAmongOps(opIds: readonly number[]): readonly ChosenOperation[] | null {
    const wanted = new Set(opIds);
    const chosen = this.#opsUntil(Infinity).filter(
      ({ opId }) => wanted.has(opId) || this.#compiled.table.readOnly[opId] === 0,
    );
    const relaxed = chosen.map(({ opId, required }) => ({
      opId,
      required: required && wanted.has(opId),
    }));
    if (this.#hasNoOrder(relaxed, false)) return this.#relevantOps(relaxed);
    return this.#findInShortestPrefix(-1);
  }

  /**
   * Finds the shortest prefix of the history that has no valid order, then drops operations from
   * its start as long as the contradiction remains.
   */
  #findInShortestPrefix(validUntil: number): readonly ChosenOperation[] | null {
    const endTimes = this.#endTimesFrom(validUntil);
    let low = 0;
    let high = 0;
    // Exponential search, because the first candidate is usually the answer.
    while (high < endTimes.length - 1 && !this.#hasNoOrderUntil(endTimes[high] ?? 0)) {
      low = high + 1;
      high = Math.min(endTimes.length - 1, high * 2 + 1);
    }
    if (!this.#hasNoOrderUntil(endTimes[high] ?? Infinity)) return null;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#hasNoOrderUntil(endTimes[middle] ?? 0)) high = middle;
      else low = middle + 1;
    }
    return this.#shortestSuffix(this.#opsUntil(endTimes[high] ?? Infinity));
  }

  /** The end times of the required operations that end at or after `time`, in ascending order. */
  #endTimesFrom(time: number): number[] {
    const ends: number[] = [];
    for (const { opId, required } of this.#opsUntil(Infinity)) {
      const end = this.#compiled.table.endTime[opId] ?? Infinity;
      if (required && end >= time) ends.push(end);
    }
    return ends.sort((a, b) => a - b);
  }

  #hasNoOrderUntil(time: number): boolean {
    return this.#hasNoOrder(this.#opsUntil(time), false, STEPS_PER_LARGE_SEARCH);
  }

  /** The operations called by `time`. Those that had not ended by then are optional. */
  #opsUntil(time: number): ChosenOperation[] {
    const { table } = this.#compiled;
    const chosen: ChosenOperation[] = [];
    for (let opId = this.#partition.firstOpId; opId < this.#partition.endOpId; opId++) {
      if (isExcludedFromSearch(table, opId) || (table.callTime[opId] ?? 0) > time) continue;
      const required = this.#isCompleted(opId) && (table.endTime[opId] ?? Infinity) <= time;
      if (required || table.readOnly[opId] === 0) chosen.push({ opId, required });
    }
    return chosen;
  }

  /**
   * Whether the operation succeeded. Only successful operations are ever marked `required`. An
   * operation with an unknown outcome stays optional even if a read proves that it happened,
   * because shrinking may drop that read.
   */
  #isCompleted(opId: number): boolean {
    const { operations, table } = this.#compiled;
    return operations[table.historyIndex[opId] ?? -1]?.outcome === "ok";
  }

  /**
   * Drops early operations, provided that the remaining ones have no valid order, whatever state
   * they start from.
   */
  #shortestSuffix(
    prefix: readonly ChosenOperation[],
    opsMax = Infinity,
    stepsMax = STEPS_PER_SEARCH,
  ): readonly ChosenOperation[] {
    for (let count = 2; count < Math.min(prefix.length, opsMax); count *= 2) {
      const from = this.#compiled.table.callTime[prefix.at(-count)?.opId ?? 0] ?? 0;
      const suffix = this.#opsFrom(prefix, from);
      if (!this.#hasNoOrder(suffix, true, stepsMax)) continue;
      this.#isInitialStateUnknown = true;
      return this.#relevantOps(suffix);
    }
    return prefix;
  }

  #opsFrom(ops: readonly ChosenOperation[], time: number): ChosenOperation[] {
    const { table } = this.#compiled;
    const chosen: ChosenOperation[] = [];
    for (const { opId, required } of ops) {
      if (required && (table.endTime[opId] ?? 0) < time) continue;
      const startsInWindow = (table.callTime[opId] ?? 0) >= time;
      // A write that was in flight at `time` may already have taken effect, so it becomes optional.
      if (startsInWindow) chosen.push({ opId, required });
      else if (table.readOnly[opId] === 0) chosen.push({ opId, required: false });
    }
    return chosen;
  }

  #dropInChunks(ops: readonly ChosenOperation[]): readonly ChosenOperation[] {
    let kept = ops;
    for (let size = requiredOps(kept).length >>> 1; size >= 2; size >>>= 1) {
      const required = requiredOps(kept);
      for (let from = 0; from < required.length; from += size) {
        kept = this.#tryDrop(kept, new Set(required.slice(from, from + size))) ?? kept;
      }
    }
    return kept;
  }

  #dropOneByOne(ops: readonly ChosenOperation[]): readonly ChosenOperation[] {
    let kept = ops;
    for (const opId of requiredOps(kept)) kept = this.#tryDrop(kept, new Set([opId])) ?? kept;
    return kept;
  }

  /** The operations without those in `dropped`, or null if they would then have an order. */
  #tryDrop(
    ops: readonly ChosenOperation[],
    dropped: ReadonlySet<number>,
  ): readonly ChosenOperation[] | null {
    const { table } = this.#compiled;
    const remaining: ChosenOperation[] = [];
    for (const { opId, required } of ops) {
      if (!dropped.has(opId)) remaining.push({ opId, required });
      else if (table.readOnly[opId] === 0) remaining.push({ opId, required: false });
    }
    return this.#hasNoOrder(remaining, this.#isInitialStateUnknown)
      ? this.#relevantOps(remaining)
      : null;
  }

  #hasNoOrder(
    ops: readonly ChosenOperation[],
    isInitialStateUnknown: boolean,
    stepsMax = STEPS_PER_SEARCH,
  ): boolean {
    if (this.#steps > TOTAL_STEPS_MAX || this.#searches++ > SEARCHES_MAX) return false;
    const search = this.#createSearch(ops, isInitialStateUnknown);
    const outcome = search.run(stepsMax);
    this.#steps += search.steps;
    return outcome === "none";
  }

  #createSearch(
    ops: readonly ChosenOperation[],
    isInitialStateUnknown: boolean,
    looksAhead = true,
  ): OrderSearch {
    const relevant = this.#relevantOps(ops);
    const problem = createProblem(this.#compiled, this.#partition, relevant, isInitialStateUnknown);
    return new OrderSearch(problem, { memo: "exact", looksAhead });
  }

  #relevantOps(ops: readonly ChosenOperation[]): readonly ChosenOperation[] {
    return relevantOps(this.#compiled, this.#partition, ops);
  }

  #toWindow(ops: readonly ChosenOperation[]): Window | null {
    // Turn off look-ahead, which abandons a dead end early. The search then gets as far as the
    // operation that exposes the contradiction.
    const search = this.#createSearch(ops, this.#isInitialStateUnknown, false);
    if (search.run(STEPS_PER_LARGE_SEARCH) !== "none") return null;
    const required = requiredOps(ops);
    const unplaceableOpId =
      search.problem.opIds[search.unplaceableOpIndex()] ?? required.at(-1) ?? 0;
    const longestOrder = search.longestOrder().opIds;
    return {
      opIds: required,
      unplaceableOpId,
      longestOrder,
      isInitialStateUnknown: this.#isInitialStateUnknown,
    };
  }
}

function requiredOps(ops: readonly ChosenOperation[]): number[] {
  return ops.filter(({ required }) => required).map(({ opId }) => opId);
}

/** What a set of operations reads. Used to decide which writes those operations may depend on. */
interface ReadDependencies {
  readonly readValues: ReadonlySet<number>;
  /**
   * For each key of the partition: 1 if an operation depends on the key existing, or on the key not
   * having a certain value.
   */
  readonly anyWriteMatters: Uint8Array;
  readonly isReadAsAbsent: Uint8Array;
}

/**
 * Drops the optional writes that no other operation could need. A write is kept if an operation
 * reads its value, requires its key to exist, or has a failed condition on its key. A delete is
 * also kept if an operation reads the key as absent.
 */
function relevantOps(
  { table }: CompiledHistory,
  partition: Partition,
  ops: readonly ChosenOperation[],
): readonly ChosenOperation[] {
  const { readValues, anyWriteMatters, isReadAsAbsent } = dependenciesOf(table, partition, ops);
  const isNeededWrite = (access: number): boolean => {
    if (table.accessKind[access] !== ACCESS_WRITE) return false;
    const keyIndex = (table.accessKeyIndex[access] ?? 0) - partition.firstKeyIndex;
    const value = table.accessValue[access] ?? 0;
    if (anyWriteMatters[keyIndex] === 1 || readValues.has(value)) return true;
    return value === ABSENT && isReadAsAbsent[keyIndex] === 1;
  };
  return ops.filter(({ opId, required }) => {
    if (required) return true;
    const end = table.firstAccess[opId + 1] ?? 0;
    for (let access = table.firstAccess[opId] ?? 0; access < end; access++) {
      if (isNeededWrite(access)) return true;
    }
    return false;
  });
}

function dependenciesOf(
  table: OperationTable,
  { firstKeyIndex, endKeyIndex }: Partition,
  ops: readonly ChosenOperation[],
): ReadDependencies {
  const readValues = new Set<number>();
  const anyWriteMatters = new Uint8Array(endKeyIndex - firstKeyIndex);
  const isReadAsAbsent = new Uint8Array(endKeyIndex - firstKeyIndex);
  for (const { opId } of ops) {
    const from = table.rangeFrom[opId] ?? -1;
    if (from !== -1) {
      isReadAsAbsent.fill(1, from - firstKeyIndex, (table.rangeTo[opId] ?? 0) - firstKeyIndex);
    }
    const end = table.firstAccess[opId + 1] ?? 0;
    for (let access = table.firstAccess[opId] ?? 0; access < end; access++) {
      const kind = table.accessKind[access];
      const keyIndex = (table.accessKeyIndex[access] ?? 0) - firstKeyIndex;
      const value = table.accessValue[access] ?? 0;
      if (kind === ACCESS_WRITE) continue;
      if (kind === ACCESS_MISMATCH || value === PRESENT) anyWriteMatters[keyIndex] = 1;
      else if (value === ABSENT) isReadAsAbsent[keyIndex] = 1;
      else readValues.add(value);
    }
  }
  return { readValues, anyWriteMatters, isReadAsAbsent };
}
