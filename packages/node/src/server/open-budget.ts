import { MemoryBudget } from "../budget/memory-budget.ts";
import { budgetWithin, memoryLimitBytes } from "../config/memory-quota.ts";
import type { NodeConfig } from "../config/node-config.ts";
import { STORE_LIMITS } from "../kv/store-limits.ts";
import type { Clock } from "../ports/clock.ts";

/** The one budget that all ports of a node share, in every phase of its life. */
export function openBudget({ storeLimits = STORE_LIMITS }: NodeConfig, clock: Clock): MemoryBudget {
  const totalBytes = budgetWithin(memoryLimitBytes(), storeLimits.maxBytes);
  return new MemoryBudget({ totalBytes, clock });
}
