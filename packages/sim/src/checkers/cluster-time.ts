import type { NodeId } from "@quorate/wire";
import { GRACE_MAX_MS } from "@quorate/node/internal/service/writes/outages";
import { requireInvariant } from "@quorate/node/internal/model/checkers/invariant-violation";

/**
 * The store's clock does not advance while commands carry earlier timestamps (Diss. §6.3). A leader
 * sets its timestamps back to give leases a grace period after an outage, but they must not lag the
 * latest applied timestamp by more than the longest grace period.
 */
export function checkTimestamp(node: NodeId, timeMs: number, appliedMs: number): void {
  requireInvariant(
    timeMs >= appliedMs - GRACE_MAX_MS,
    "Monotone Progress",
    () => `${node} stamps a command with ${timeMs} ms, but has applied one at ${appliedMs} ms`,
  );
}
