import type { CompiledHistory, Partition } from "./model/compiled-history.ts";
import { compileHistory } from "./model/compile-history.ts";
import { describeOperation } from "./report/describe-operation.ts";
import type { History } from "./format/operation.ts";
import { smallestViolatingWindow } from "./search/smallest-window.ts";
import { checkPositionOrder, checkRevisionOrder } from "./checks/time-order.ts";
import type {
  CheckOptions,
  Tier,
  Unknown,
  UnknownWhy,
  Verdict,
  Violation,
} from "./format/verdict.ts";
import { createViolation, windowViolation } from "./checks/violations.ts";
import {
  findNonEmptyStart,
  findPhantomRead,
  voidVerdictIfUnusable,
} from "./checks/void-history.ts";
import { findWatchViolation } from "./checks/watch-streams.ts";
import { replayRecordedOrder, logPosition, revisionPosition } from "./checks/witness.ts";
import { checkZones } from "./checks/zones.ts";
import { JustInTimeSearch } from "./search/just-in-time.ts";
import { MEMO_SLOTS_MAX } from "./search/memo.ts";
import { OrderSearch, type SearchOutcome } from "./search/order-search.ts";
import { problemForPartition, type PlacementProblem } from "./search/placement-problem.ts";

/**
 * The checking methods (tiers), cheapest first.
 * - `witness` replays the operations in the order of their recorded log positions or revisions.
 * - `zones` compares the time intervals in which each value must have been current.
 * - `search` (depth-first) and `justInTime` are two algorithms that search for a valid order.
 * - `watch` checks the events of watches.
 */
const TIERS: readonly Tier[] = ["witness", "zones", "search", "justInTime", "watch"];
const KEYS_REPORTED_MAX = 100;

/**
 * Searches take turns, and one turn is called a slice. This is the number of search steps in the
 * first slice.
 */
const BASE_SLICE_STEPS = 10_000;
const SLICE_STEPS_MAX = 4_000_000;
/** The minimum size of a search's memo (its cache of visited states). */
const MEMO_SLOTS_MIN: number = 2 ** 18;

/**
 * Checks whether a linearizable store could have produced this history. The history is split into
 * partitions: single keys, or groups of keys that multi-key operations link together. Each
 * partition is checked by the cheapest method that gives a definite answer. The first violation
 * ends the check. The result is deterministic unless `budgetMs` expires.
 *
 * Without a budget the check can take very long: for a history without log positions, the search is
 * exponential in the number of concurrent operations.
 */
export function checkHistory(history: History, options: CheckOptions = {}): Verdict {
  const compiled = compileHistory(history);
  const usePositions = options.usePositions ?? true;
  const unusableHistoryVerdict = voidVerdictIfUnusable(compiled, usePositions);
  if (unusableHistoryVerdict !== null) return unusableHistoryVerdict;
  return new HistoryCheck(history, compiled, options).run(usePositions);
}

class HistoryCheck {
  readonly #history: History;
  readonly #compiled: CompiledHistory;
  readonly #budget: CheckBudget;
  readonly #decidedCountByTier: Partial<Record<Tier, number>> = {};
  /**
   * The operation at which the `witness` replay failed, for each partition. Maps the ID of the
   * partition's first operation to the ID of the operation that failed.
   */
  readonly #replayFailureOps = new Map<number, number>();

  constructor(history: History, compiled: CompiledHistory, options: CheckOptions) {
    this.#history = history;
    this.#compiled = compiled;
    this.#budget = new CheckBudget(options, compiled.partitions.length);
  }

  run(usePositions: boolean): Verdict {
    const compiled = this.#compiled;
    for (const partition of compiled.partitions) {
      const phantomReadVerdict = this.#checkPhantomReads(partition);
      if (phantomReadVerdict !== null) return phantomReadVerdict;
    }
    const positionOrderViolation = usePositions ? checkPositionOrder(compiled) : null;
    if (positionOrderViolation !== null) return positionOrderViolation;
    const undecided: Partition[] = [];
    for (const partition of compiled.partitions) {
      const verdict = this.#decideCheaply(partition, usePositions);
      if (verdict === null) undecided.push(partition);
      else if (verdict !== "order") return verdict;
    }
    const searchResult = searchRoundRobin(compiled, undecided, this.#budget);
    if (searchResult.violation !== null) return searchResult.violation;
    const violation = checkRevisionOrder(compiled) ?? this.#checkWatches();
    if (violation !== null) return violation;
    if (searchResult.undecided.length > 0) {
      return this.#unknownVerdict(searchResult.why, searchResult.undecided);
    }
    for (const tier of TIERS) this.#addDecidedCount(tier, searchResult.decidedBy[tier] ?? 0);
    return this.#linearizableVerdict();
  }

  #addDecidedCount(tier: Tier, partitions: number): void {
    if (partitions === 0) return;
    this.#decidedCountByTier[tier] = (this.#decidedCountByTier[tier] ?? 0) + partitions;
  }

  /**
   * Looks for a phantom read: a read of a value that was never written. Returns null if the
   * partition has none. A phantom read is a violation, unless the value may have been in the store
   * before the history began. In that case the verdict is `void`, which means that the history
   * cannot be checked.
   */
  #checkPhantomReads(partition: Partition): Verdict | null {
    const compiled = this.#compiled;
    const phantomOpId = findPhantomRead(compiled, partition);
    if (phantomOpId === -1) return null;
    const preexistingDataVerdict = findNonEmptyStart(compiled, partition, phantomOpId);
    if (preexistingDataVerdict !== null) return preexistingDataVerdict;
    const window = {
      opIds: [phantomOpId],
      unplaceableOpId: phantomOpId,
      longestOrder: [],
      isInitialStateUnknown: false,
    };
    return windowViolation(compiled, partition, window, "zones");
  }

  /**
   * Tries the two tiers that need no search, `witness` and `zones`. Returns "order" if the
   * operations have a valid order, a violation if they have none, and null if neither tier can
   * decide. A violation includes a window: a small subset of the operations that has no valid order
   * by itself.
   */
  #decideCheaply(partition: Partition, usePositions: boolean): Violation | "order" | null {
    const compiled = this.#compiled;
    const { table } = compiled;
    let replayFailureOpId = -1;
    for (const positionOf of [logPosition(table), revisionPosition(table)].slice(
      usePositions ? 0 : 1,
    )) {
      const replayResult = replayRecordedOrder(compiled, partition, positionOf);
      if (replayResult.kind === "order") return this.#recordDecision("witness");
      if (replayResult.kind === "none" && replayFailureOpId === -1) {
        replayFailureOpId = replayResult.failedOpId;
      }
    }
    const zones = checkZones(compiled, partition);
    if (zones.kind === "order") return this.#recordDecision("zones");
    if (zones.kind === "none") {
      const window = smallestViolatingWindow(compiled, partition, { opIds: zones.opIds });
      if (window !== null) return windowViolation(compiled, partition, window, "zones");
    }
    if (replayFailureOpId !== -1) {
      this.#replayFailureOps.set(partition.firstOpId, replayFailureOpId);
    }
    const window =
      replayFailureOpId === -1
        ? null
        : smallestViolatingWindow(compiled, partition, { suspect: replayFailureOpId });
    return window === null ? null : windowViolation(compiled, partition, window, "witness");
  }

  #recordDecision(tier: Tier): "order" {
    this.#addDecidedCount(tier, 1);
    this.#budget.recordDecision();
    return "order";
  }

  #checkWatches(): Violation | null {
    if (this.#compiled.counts.watches === 0) return null;
    const fault = findWatchViolation(this.#history);
    if (fault === null) {
      this.#decidedCountByTier.watch = this.#compiled.counts.watches;
      return null;
    }
    const { problem, explanation, keys, operations } = fault;
    const base = { tier: "watch" as const, problem, explanation, opIds: [], culprit: null };
    const violation = createViolation(this.#compiled, base);
    const culprit = operations.at(-1) ?? null;
    return { ...violation, keys, window: operations, culprit };
  }

  #linearizableVerdict(): Verdict {
    const decidedBy = this.#decidedCountByTier;
    const tier = TIERS.findLast((one) => one !== "watch" && (decidedBy[one] ?? 0) > 0);
    return {
      kind: "linearizable",
      tier: tier ?? "watch",
      counts: this.#compiled.counts,
      decidedBy,
      steps: this.#budget.steps,
    };
  }

  #unknownVerdict(why: UnknownWhy, undecided: readonly Partition[]): Unknown {
    const { keys, counts } = this.#compiled;
    const undecidedKeys = undecided.flatMap(({ firstKeyIndex, endKeyIndex }) =>
      keys.slice(firstKeyIndex, endKeyIndex),
    );
    const reasons: Readonly<Record<UnknownWhy, string>> = {
      time: "the time limit was reached",
      steps: "the step limit was reached",
      memory: "the memory limit was reached",
      unconfirmed: "a contradiction was found that the exact search did not confirm in time",
    };
    const groups = `${undecided.length} of ${counts.partitions} groups of keys`;
    return {
      kind: "unknown",
      why,
      explanation: `${groups} are undecided: ${reasons[why]}.${this.#describeReplayFailure(undecided)}`,
      keys: undecidedKeys.slice(0, KEYS_REPORTED_MAX),
      counts,
    };
  }

  /** Names the operation at which the recorded order failed, as a hint for an `unknown` verdict. */
  #describeReplayFailure(undecided: readonly Partition[]): string {
    const { operations, table } = this.#compiled;
    for (const { firstOpId } of undecided) {
      const replayFailureOpId = this.#replayFailureOps.get(firstOpId);
      const operation = operations[table.historyIndex[replayFailureOpId ?? -1] ?? -1];
      if (operation === undefined) continue;
      const what = `${operation.client}'s "${describeOperation(operation)}" at ${operation.call}`;
      return ` The order given by the recorded positions first fails at ${what}.`;
    }
    return "";
  }
}

/** The outcome of the searches. */
interface SearchResult {
  readonly violation: Violation | null;
  /** How many partitions each tier decided. */
  readonly decidedBy: Readonly<Partial<Record<Tier, number>>>;
  /** The partitions that remain undecided; `why` gives the reason. */
  readonly undecided: readonly Partition[];
  readonly why: UnknownWhy;
}

/**
 * Decides partitions by running both search algorithms on each. The partitions take turns, and the
 * number of steps per turn doubles every round. Otherwise one slow search could use up the budget
 * before an easily detected violation in another partition is reached.
 */
function searchRoundRobin(
  compiled: CompiledHistory,
  partitions: readonly Partition[],
  budget: CheckBudget,
): SearchResult {
  const slots = memoSlots(partitions.length);
  let active = partitions.map((partition) => new PartitionSearch(compiled, partition, slots));
  const decidedBy: Partial<Record<Tier, number>> = {};
  const stuck: PartitionSearch[] = [];
  let sliceSteps = BASE_SLICE_STEPS;
  while (active.length > 0 && budget.reachedLimit() === null) {
    const stillActive: PartitionSearch[] = [];
    for (const search of active) {
      const isExhausted = budget.reachedLimit() !== null;
      const tier = isExhausted ? null : search.advance(sliceSteps, budget);
      if (search.violation !== null) {
        return { violation: search.violation, decidedBy, undecided: [], why: "steps" };
      }
      if (tier !== null) {
        decidedBy[tier] = (decidedBy[tier] ?? 0) + 1;
        budget.recordDecision();
      } else if (search.stopReason === null) stillActive.push(search);
      else stuck.push(search);
    }
    active = stillActive;
    sliceSteps = Math.min(SLICE_STEPS_MAX, sliceSteps * 2);
  }
  const undecided = [...stuck, ...active].map(({ partition }) => partition);
  const why = active.length > 0 ? budget.reachedLimit() : stuck[0]?.stopReason;
  return { violation: null, decidedBy, undecided, why: why ?? "steps" };
}

/**
 * The number of slots in each search's memo (its cache of visited states). Memos shrink as the
 * number of partitions grows, so that together they use about as much memory as two full-size
 * memos.
 */
function memoSlots(partitions: number): number {
  let slots = MEMO_SLOTS_MAX;
  for (
    let totalSizeInFullMemos = partitions;
    totalSizeInFullMemos > 2 && slots > MEMO_SLOTS_MIN;
    totalSizeInFullMemos /= 2
  ) {
    slots /= 2;
  }
  return slots;
}

/** Runs both search algorithms, depth-first and just-in-time, on one partition. */
class PartitionSearch {
  readonly partition: Partition;
  violation: Violation | null = null;
  /** Why neither search can continue, or null if one can. */
  stopReason: UnknownWhy | null = null;
  readonly #compiled: CompiledHistory;
  readonly #memoSlots: number;
  #depthFirst: OrderSearch | null = null;
  #justInTime: JustInTimeSearch | null = null;
  readonly #isWithinMemoryLimit = { search: true, justInTime: true };

  constructor(compiled: CompiledHistory, partition: Partition, slots: number) {
    this.#compiled = compiled;
    this.partition = partition;
    this.#memoSlots = slots;
  }

  /** Continues the searches. Returns the tier that found an order, or null. */
  advance(sliceSteps: number, budget: CheckBudget): Tier | null {
    if (this.#isWithinMemoryLimit.search) {
      this.#depthFirst ??= new OrderSearch(this.#problem, { memo: this.#memoSlots });
      const outcome = this.#run(this.#depthFirst, sliceSteps, budget);
      if (outcome === "order") return "search";
      this.#handleOutcome(outcome, this.#depthFirst, "search");
    }
    if (
      this.#isWithinMemoryLimit.justInTime &&
      this.violation === null &&
      this.stopReason === null
    ) {
      this.#justInTime ??= new JustInTimeSearch(this.#problem);
      const outcome = this.#run(this.#justInTime, sliceSteps, budget);
      if (outcome === "order") return "justInTime";
      this.#handleOutcome(outcome, this.#justInTime, "justInTime");
    }
    if (!this.#isWithinMemoryLimit.search && !this.#isWithinMemoryLimit.justInTime) {
      this.stopReason ??= "memory";
    }
    return null;
  }

  /**
   * Handles a search that found no valid order ("none") or reached its memory limit ("noRoom").
   * Does nothing for a search that only needs more steps ("more").
   */
  #handleOutcome(
    outcome: SearchOutcome,
    search: OrderSearch | JustInTimeSearch,
    tier: "search" | "justInTime",
  ): void {
    if (outcome === "none") this.#confirmViolation(search, tier);
    if (outcome !== "noRoom") return;
    this.#isWithinMemoryLimit[tier] = false;
    if (tier === "search") this.#depthFirst = null;
    else this.#justInTime = null;
  }

  /** The partition's operations, in the form that both searches take as input. */
  get #problem(): PlacementProblem {
    const existingProblem = this.#depthFirst?.problem ?? this.#justInTime?.problem;
    return existingProblem ?? problemForPartition(this.#compiled, this.partition);
  }

  #run(
    search: OrderSearch | JustInTimeSearch,
    sliceSteps: number,
    budget: CheckBudget,
  ): SearchOutcome {
    // Run in short slices, to check the time limit often enough.
    for (let stepsLeft = sliceSteps; stepsLeft > 0; stepsLeft -= BASE_SLICE_STEPS) {
      const before = search.steps;
      const outcome = search.run(budget.capSteps(Math.min(stepsLeft, BASE_SLICE_STEPS)));
      budget.spend(search.steps - before);
      if (outcome !== "more" || budget.reachedLimit() !== null) return outcome;
    }
    return "more";
  }

  /**
   * The searches remember visited states by hash, so a collision can make them miss a valid order.
   * A violation is therefore reported only after an exact search has confirmed it on a smaller set
   * of operations.
   */
  #confirmViolation(search: OrderSearch | JustInTimeSearch, tier: Tier): void {
    const { table } = this.#compiled;
    const { events, opIds } = search.problem;
    const stuckOpIndex = ~(events[search.furthestEvent] ?? -1);
    const validUntil = table.endTime[opIds[stuckOpIndex] ?? 0] ?? -Infinity;
    const window = smallestViolatingWindow(this.#compiled, this.partition, { validUntil });
    if (window === null) this.stopReason = "unconfirmed";
    else this.violation = windowViolation(this.#compiled, this.partition, window, tier);
  }
}

/** Tracks a check's steps and time against its limits. */
class CheckBudget {
  steps = 0;
  readonly #options: CheckOptions;
  readonly #now: () => number;
  readonly #startMs: number;
  readonly #partitionCount: number;
  #decidedCount = 0;

  constructor(options: CheckOptions, partitions: number) {
    this.#options = options;
    this.#partitionCount = partitions;
    this.#now = options.now ?? ((): number => performance.now());
    this.#startMs = options.budgetMs === undefined ? 0 : this.#now();
  }

  spend(steps: number): void {
    this.steps += steps;
  }

  /** Caps `steps` at the remaining budget, but allows at least one. */
  capSteps(steps: number): number {
    const { stepsMax = Infinity } = this.#options;
    return Math.max(1, Math.min(steps, stepsMax - this.steps));
  }

  /** The limit that was reached, or null. */
  reachedLimit(): UnknownWhy | null {
    const { stepsMax = Infinity, budgetMs = Infinity } = this.#options;
    if (this.steps >= stepsMax) return "steps";
    if (budgetMs !== Infinity && this.#now() - this.#startMs >= budgetMs) return "time";
    return null;
  }

  recordDecision(): void {
    this.#decidedCount++;
    this.#options.onProgress?.({
      partitions: this.#partitionCount,
      decided: this.#decidedCount,
      steps: this.steps,
    });
  }
}
