import { getHeapStatistics } from "node:v8";
import { MemoryBudget } from "../budget/memory-budget.ts";
import { clientBudgetFor, memoryLimitBytes } from "../config/memory-quota.ts";
import type { NodeConfig } from "../config/node-config.ts";
import { DEFAULT_STORE_LIMITS, scaleOf } from "../kv/state/store-limits.ts";
import type { Clock } from "../ports/clock.ts";
import type { Log } from "../reports/log.ts";

/**
 * A memory shortage causes thousands of refusals, so warnings are rate-limited. The metrics count
 * every refusal.
 */
const WARN_EVERY_MS = 10_000;

/** Creates the memory budget that all ports of a node share, from startup to shutdown. */
export function createMemoryBudget(
  { storeLimits = DEFAULT_STORE_LIMITS }: NodeConfig,
  { clock, log }: { readonly clock: Clock; readonly log: Log },
): MemoryBudget {
  let warnedMs = -Infinity;
  const onShortage = (text: string): void => {
    if (clock.nowMs() - warnedMs < WARN_EVERY_MS) return;
    warnedMs = clock.nowMs();
    const largest = budget.largestUsers().map(({ owner, usage }) => [owner.name, usage.total]);
    log.warn({ code: "memoryBudget", largestUsers: Object.fromEntries(largest) }, text);
  };
  // Watches are on the heap, which Node.js may have sized by a reservation far below the limit.
  const heapShareBytes = Math.floor(getHeapStatistics().heap_size_limit / 2);
  const budgetBytes = clientBudgetFor(memoryLimitBytes(), scaleOf(storeLimits));
  const totalBytes = Math.min(budgetBytes, heapShareBytes);
  const budget: MemoryBudget = new MemoryBudget({ totalBytes, clock, onShortage });
  return budget;
}
