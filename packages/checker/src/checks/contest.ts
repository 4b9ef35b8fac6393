import type { CheckBudget } from "../search/check-budget.ts";
import type { CompiledHistory, Partition } from "../model/compiled-history.ts";
import { JustInTimeSearch } from "../search/just-in-time.ts";
import { MEMO_SLOTS_MAX } from "../search/memo.ts";
import type { SearchOutcome } from "../search/order-search.ts";
import { OrderSearch } from "../search/order-search.ts";
import type { PlacementProblem } from "../search/placement-problem.ts";
import { partitionProblem } from "../search/placement-problem.ts";
import { smallestWindow } from "../search/smallest-window.ts";
import type { Tier, UnknownWhy, Violation } from "../format/verdict.ts";
import { windowViolation } from "./violations.ts";

const FIRST_SLICE_STEPS = 10_000;
const SLICE_STEPS_MAX = 4_000_000;
const MEMO_SLOTS_MIN: number = 2 ** 18;

/** The outcome of the searches. */
export interface ContestResult {
  readonly violation: Violation | null;
  /** How many partitions each tier decided. */
  readonly decidedBy: Readonly<Partial<Record<Tier, number>>>;
  /** The partitions that remain undecided; `why` gives the reason. */
  readonly undecided: readonly Partition[];
  readonly why: UnknownWhy;
}

/**
 * Decides partitions by search. Both algorithms run on each partition in round-robin slices that
 * grow every round, so that a hard key cannot hide a violation on an easy one.
 */
export function searchInTurns(
  compiled: CompiledHistory,
  partitions: readonly Partition[],
  budget: CheckBudget,
): ContestResult {
  const slots = memoSlots(partitions.length);
  let left = partitions.map((partition) => new Contender(compiled, partition, slots));
  const decidedBy: Partial<Record<Tier, number>> = {};
  const stuck: Contender[] = [];
  let slice = FIRST_SLICE_STEPS;
  while (left.length > 0 && budget.exhausted() === null) {
    const next: Contender[] = [];
    for (const contender of left) {
      const isOver = budget.exhausted() !== null;
      const tier = isOver ? null : contender.advance(slice, budget);
      if (contender.violation !== null) {
        return { violation: contender.violation, decidedBy, undecided: [], why: "steps" };
      }
      if (tier !== null) {
        decidedBy[tier] = (decidedBy[tier] ?? 0) + 1;
        budget.decided();
      } else if (contender.stuck === null) next.push(contender);
      else stuck.push(contender);
    }
    left = next;
    slice = Math.min(SLICE_STEPS_MAX, slice * 2);
  }
  const undecided = [...stuck, ...left].map(({ partition }) => partition);
  const why = left.length > 0 ? budget.exhausted() : stuck[0]?.stuck;
  return { violation: null, decidedBy, undecided, why: why ?? "steps" };
}

/** Concurrent searches share the memory budget of two. */
function memoSlots(partitions: number): number {
  let slots = MEMO_SLOTS_MAX;
  for (let share = partitions; share > 2 && slots > MEMO_SLOTS_MIN; share /= 2) slots /= 2;
  return slots;
}

/** One partition, and both searches on it. */
class Contender {
  readonly partition: Partition;
  violation: Violation | null = null;
  /** Why neither search can continue, or null if one can. */
  stuck: UnknownWhy | null = null;
  readonly #compiled: CompiledHistory;
  readonly #slots: number;
  #search: OrderSearch | null = null;
  #justInTime: JustInTimeSearch | null = null;
  readonly #hasMemory = { search: true, justInTime: true };

  constructor(compiled: CompiledHistory, partition: Partition, slots: number) {
    this.#compiled = compiled;
    this.partition = partition;
    this.#slots = slots;
  }

  /** Continues the searches. Returns the tier that found an order, or null. */
  advance(slice: number, budget: CheckBudget): Tier | null {
    if (this.#hasMemory.search) {
      this.#search ??= new OrderSearch(this.#problem, { memo: this.#slots });
      const outcome = this.#run(this.#search, slice, budget);
      if (outcome === "order") return "search";
      this.#note(outcome, this.#search, "search");
    }
    if (this.#hasMemory.justInTime && this.violation === null && this.stuck === null) {
      this.#justInTime ??= new JustInTimeSearch(this.#problem);
      const outcome = this.#run(this.#justInTime, slice, budget);
      if (outcome === "order") return "justInTime";
      this.#note(outcome, this.#justInTime, "justInTime");
    }
    if (!this.#hasMemory.search && !this.#hasMemory.justInTime) this.stuck ??= "memory";
    return null;
  }

  #note(
    outcome: SearchOutcome,
    search: OrderSearch | JustInTimeSearch,
    tier: "search" | "justInTime",
  ): void {
    if (outcome === "none") this.#confirm(search, tier);
    if (outcome !== "noRoom") return;
    this.#hasMemory[tier] = false;
    if (tier === "search") this.#search = null;
    else this.#justInTime = null;
  }

  get #problem(): PlacementProblem {
    const known = this.#search?.problem ?? this.#justInTime?.problem;
    return known ?? partitionProblem(this.#compiled, this.partition);
  }

  #run(search: OrderSearch | JustInTimeSearch, slice: number, budget: CheckBudget): SearchOutcome {
    // Run in short slices, to check the time limit often enough.
    for (let left = slice; left > 0; left -= FIRST_SLICE_STEPS) {
      const before = search.steps;
      const outcome = search.run(budget.allow(Math.min(left, FIRST_SLICE_STEPS)));
      budget.spend(search.steps - before);
      if (outcome !== "more" || budget.exhausted() !== null) return outcome;
    }
    return "more";
  }

  /** A failed search counts only once a smaller contradiction is proven without hashing. */
  #confirm(search: OrderSearch | JustInTimeSearch, tier: Tier): void {
    const { table } = this.#compiled;
    const { events, rows } = search.problem;
    const place = ~(events[search.furthest] ?? -1);
    const furthest = table.end[rows[place] ?? 0] ?? -Infinity;
    const window = smallestWindow(this.#compiled, this.partition, { furthest });
    if (window === null) this.stuck = "unconfirmed";
    else this.violation = windowViolation(this.#compiled, this.partition, window, tier);
  }
}
