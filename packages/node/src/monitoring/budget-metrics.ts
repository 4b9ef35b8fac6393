import type { MemoryBudget } from "../budget/memory-budget.ts";
import { LARGEST_USERS_COUNT } from "../budget/memory-budget.ts";
import { MEMORY_USES } from "../budget/shares.ts";
import type { StateMetric } from "./state-metrics.ts";

/** Each pool's label in the metrics, and its field in the budget. */
const POOLS = [
  ["users", "authenticatedPool"],
  ["strangers", "unauthenticatedPool"],
] as const;

/**
 * Metrics of the memory held for clients. The pool `strangers` is for unauthenticated connections.
 * Anyone can read the metrics port, so users are labelled by their rank in memory use, not by name.
 * Their names are in the node's log.
 */
export const BUDGET_METRICS: readonly StateMetric<MemoryBudget>[] = [
  [
    "quorate_memory_budget_bytes",
    "The memory that the node may hold for clients.",
    (budget) => POOLS.map(([pool, field]) => [{ pool }, budget[field].capacityBytes]),
    "pool",
  ],
  [
    "quorate_memory_budget_used_bytes",
    "The memory that the node holds for clients.",
    (budget) =>
      POOLS.flatMap(([pool, field]) =>
        MEMORY_USES.map((use) => [{ pool, use }, budget[field].usage[use]]),
      ),
    "pool",
    "use",
  ],
  [
    "quorate_memory_budget_user_bytes",
    "The memory held for each of the five users that use the most.",
    (budget) => {
      const users = budget.largestUsers();
      const sampleOf = (_: unknown, at: number) =>
        [{ rank: String(at + 1) }, users[at]?.usage.total ?? 0] as const;
      return Array.from({ length: LARGEST_USERS_COUNT }, sampleOf);
    },
    "rank",
  ],
  [
    "quorate_memory_budget_waiting",
    "Requests and replies that wait for memory.",
    ({ authenticatedPool, unauthenticatedPool }) =>
      authenticatedPool.waitingCount + unauthenticatedPool.waitingCount,
  ],
  [
    "quorate_memory_budget_refusals_total",
    "Work that was refused for lack of memory.",
    ({ refusals }) => [...refusals].map(([use, count]) => [{ use }, count]),
    "use",
  ],
  [
    "quorate_memory_budget_disconnects_total",
    "Connections that were closed to make room for others.",
    ({ evictions }) => evictions,
  ],
];
