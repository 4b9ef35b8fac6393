import { CheckBudget } from "./search/check-budget.ts";
import type { CompiledHistory, Partition } from "./model/compiled-history.ts";
import { compileHistory } from "./model/compile-history.ts";
import { searchInTurns } from "./checks/contest.ts";
import { describeOperation } from "./report/describe-operation.ts";
import type { History } from "./format/operation.ts";
import { smallestWindow } from "./search/smallest-window.ts";
import { findPositionAgainstTime, findRevisionAgainstTime } from "./checks/time-order.ts";
import type {
  CheckOptions,
  Tier,
  Unknown,
  UnknownWhy,
  Verdict,
  Violation,
} from "./format/verdict.ts";
import { violationOf, windowViolation } from "./checks/violations.ts";
import { findDirtyStart, findPhantom, findVoid } from "./checks/void-history.ts";
import { findWatchFault } from "./checks/watch-streams.ts";
import { checkWitness, logPosition, revisionPosition } from "./checks/witness.ts";
import { checkZones } from "./checks/zones.ts";

/** Cheapest first. */
const TIERS: readonly Tier[] = ["witness", "zones", "search", "justInTime", "watch"];
const KEYS_REPORTED_MAX = 100;

/**
 * Checks whether a linearizable store could have produced this history. Each key, or group of keys
 * linked by an operation, is decided by the cheapest tier that can decide it. The first violation
 * ends the check. The result is deterministic unless `budgetMs` expires.
 *
 * Without a budget the check can take very long: for a history without log positions, the search is
 * exponential in the number of concurrent operations.
 */
export function checkHistory(history: History, options: CheckOptions = {}): Verdict {
  const compiled = compileHistory(history);
  const usePositions = options.usePositions ?? true;
  const isVoid = findVoid(compiled, usePositions);
  if (isVoid !== null) return isVoid;
  return new Check(history, compiled, options).run(usePositions);
}

class Check {
  readonly #history: History;
  readonly #compiled: CompiledHistory;
  readonly #budget: CheckBudget;
  readonly #decidedBy: Partial<Record<Tier, number>> = {};
  /** By a partition's first row: the row at which the order of the recorded positions failed. */
  readonly #suspects = new Map<number, number>();

  constructor(history: History, compiled: CompiledHistory, options: CheckOptions) {
    this.#history = history;
    this.#compiled = compiled;
    this.#budget = new CheckBudget(options, compiled.partitions.length);
  }

  run(usePositions: boolean): Verdict {
    const compiled = this.#compiled;
    for (const partition of compiled.partitions) {
      const wrong = this.#findPhantom(partition);
      if (wrong !== null) return wrong;
    }
    const lie = usePositions ? findPositionAgainstTime(compiled) : null;
    if (lie !== null) return lie;
    const open: Partition[] = [];
    for (const partition of compiled.partitions) {
      const verdict = this.#decideCheaply(partition, usePositions);
      if (verdict === null) open.push(partition);
      else if (verdict !== "order") return verdict;
    }
    const searched = searchInTurns(compiled, open, this.#budget);
    if (searched.violation !== null) return searched.violation;
    const rest = findRevisionAgainstTime(compiled) ?? this.#checkWatches();
    if (rest !== null) return rest;
    if (searched.undecided.length > 0) return this.#unknown(searched.why, searched.undecided);
    for (const tier of TIERS) this.#count(tier, searched.decidedBy[tier] ?? 0);
    return this.#linearizable();
  }

  #count(tier: Tier, partitions: number): void {
    if (partitions === 0) return;
    this.#decidedBy[tier] = (this.#decidedBy[tier] ?? 0) + partitions;
  }

  #findPhantom(partition: Partition): Verdict | null {
    const compiled = this.#compiled;
    const phantom = findPhantom(compiled, partition);
    if (phantom === -1) return null;
    const isDirty = findDirtyStart(compiled, partition, phantom);
    if (isDirty !== null) return isDirty;
    const window = { rows: [phantom], culprit: phantom, best: [], startsAnywhere: false };
    return windowViolation(compiled, partition, window, "zones");
  }

  /** Tries the witness and zones tiers. Returns null if neither can decide. */
  #decideCheaply(partition: Partition, usePositions: boolean): Violation | "order" | null {
    const compiled = this.#compiled;
    const { table } = compiled;
    let suspect = -1;
    for (const positionOf of [logPosition(table), revisionPosition(table)].slice(
      usePositions ? 0 : 1,
    )) {
      const witness = checkWitness(compiled, partition, positionOf);
      if (witness.kind === "order") return this.#decided("witness");
      if (witness.kind === "none" && suspect === -1) suspect = witness.suspect;
    }
    const zones = checkZones(compiled, partition);
    if (zones.kind === "order") return this.#decided("zones");
    if (zones.kind === "none") {
      const window = smallestWindow(compiled, partition, { rows: zones.rows });
      if (window !== null) return windowViolation(compiled, partition, window, "zones");
    }
    if (suspect !== -1) this.#suspects.set(partition.firstRow, suspect);
    const window = suspect === -1 ? null : smallestWindow(compiled, partition, { suspect });
    return window === null ? null : windowViolation(compiled, partition, window, "witness");
  }

  #decided(tier: Tier): "order" {
    this.#count(tier, 1);
    this.#budget.decided();
    return "order";
  }

  #checkWatches(): Violation | null {
    if (this.#compiled.counts.watches === 0) return null;
    const fault = findWatchFault(this.#history);
    if (fault === null) {
      this.#decidedBy.watch = this.#compiled.counts.watches;
      return null;
    }
    const { problem, explanation, keys, operations } = fault;
    const base = { tier: "watch" as const, problem, explanation, rows: [], culprit: null };
    const violation = violationOf(this.#compiled, base);
    const culprit = operations.at(-1) ?? null;
    return { ...violation, keys, window: operations, culprit };
  }

  #linearizable(): Verdict {
    const decidedBy = this.#decidedBy;
    const tier = TIERS.findLast((one) => one !== "watch" && (decidedBy[one] ?? 0) > 0);
    return {
      kind: "linearizable",
      tier: tier ?? "watch",
      counts: this.#compiled.counts,
      decidedBy,
      steps: this.#budget.steps,
    };
  }

  #unknown(why: UnknownWhy, undecided: readonly Partition[]): Unknown {
    const { keys, counts } = this.#compiled;
    const cells = undecided.flatMap(({ firstCell, endCell }) => keys.slice(firstCell, endCell));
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
      explanation: `${groups} are undecided: ${reasons[why]}.${this.#describeSuspect(undecided)}`,
      keys: cells.slice(0, KEYS_REPORTED_MAX),
      counts,
    };
  }

  /** A hint about where to look, when nothing could be proven. */
  #describeSuspect(undecided: readonly Partition[]): string {
    const { operations, table } = this.#compiled;
    for (const { firstRow } of undecided) {
      const suspect = this.#suspects.get(firstRow);
      const operation = operations[table.source[suspect ?? -1] ?? -1];
      if (operation === undefined) continue;
      const what = `${operation.client}'s "${describeOperation(operation)}" at ${operation.call}`;
      return ` The order given by the recorded positions first fails at ${what}.`;
    }
    return "";
  }
}
