import type { NodeId } from "@quorate/wire";
import { GRACE_MAX_MS } from "@quorate/node/internal/service/writes/outages";
import { requireInvariant } from "@quorate/node/internal/model/checkers/invariant-violation";

/**
 * Checks that a new command's timestamp is at most GRACE_MAX_MS behind the latest applied
 * timestamp. A larger lag would stall the store's clock, which only advances with command
 * timestamps (Raft dissertation §6.3). Some lag is allowed, because a leader sets its timestamps
 * back after an outage to give leases a grace period.
 */
export function checkTimestamp(node: NodeId, timeMs: number, appliedMs: number): void {
  requireInvariant(
    timeMs >= appliedMs - GRACE_MAX_MS,
    "Monotone Progress",
    () => `${node} stamps a command with ${timeMs} ms, but has applied one at ${appliedMs} ms`,
  );
}
