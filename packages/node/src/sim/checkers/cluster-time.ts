import type { NodeId } from "@quorate/wire";
import { requireInvariant } from "./invariant-violation.ts";

/**
 * Cluster time never goes back (Diss. §6.3). A leader must not stamp a command with an earlier time
 * than one that it has applied, or sessions would begin in the past.
 */
export function checkStamp(node: NodeId, timeMs: number, appliedMs: number): void {
  requireInvariant(
    timeMs >= appliedMs,
    "Monotone Progress",
    () => `${node} stamps a command with ${timeMs} ms, but has applied one at ${appliedMs} ms`,
  );
}
