import type { NodeId } from "@quorate/wire";
import { GRACE_MAX_MS } from "@quorate/node/internal/service/writes/outages";
import { requireInvariant } from "@quorate/node/internal/sim/checkers/invariant-violation";

/**
 * The store's time stands still while timestamps are below it (Diss. §6.3). So a leader must never be
 * further behind the time that it has applied than the longest grace period.
 */
export function checkStamp(node: NodeId, timeMs: number, appliedMs: number): void {
  requireInvariant(
    timeMs >= appliedMs - GRACE_MAX_MS,
    "Monotone Progress",
    () => `${node} stamps a command with ${timeMs} ms, but has applied one at ${appliedMs} ms`,
  );
}
