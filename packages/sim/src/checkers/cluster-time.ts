import type { NodeId } from "@quorate/wire";
import { GRACE_MAX_MS } from "@quorate/node/internal/service/writes/outages";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";

/**
 * Checks that a new command's timestamp is at most GRACE_MAX_MS behind the latest applied
 * timestamp.
 * The store's clock advances only with command timestamps (Raft dissertation §6.3), so it stands
 * still while they lag. After an outage, a leader makes them lag on purpose, which gives clients
 * time to renew their leases. GRACE_MAX_MS is the limit of that lag.
 */
export function checkTimestamp(node: NodeId, timeMs: number, appliedMs: number): void {
  requireInvariant(
    timeMs >= appliedMs - GRACE_MAX_MS,
    "Monotone Progress",
    () => `${node} stamps a command with ${timeMs} ms, but has applied one at ${appliedMs} ms`,
  );
}
