import type { NodeStatus } from "./node-status.ts";

/**
 * The application's `hashVersion`, or -1 if it has no `hash` method. Members compare state hashes
 * only if their versions are equal.
 */
export function hashVersionOf({ applicationHash = null, skippedHashVersion }: NodeStatus): number {
  if (applicationHash === null) return skippedHashVersion ?? -1;
  return Number(/^(\d+):/u.exec(applicationHash)?.[1] ?? 0);
}

/**
 * Nodes with the same comparison key must have the same state hash. Null if this node's hash cannot
 * be compared.
 */
export function hashComparisonKey(status: NodeStatus): string | null {
  if (status.stateHash === "" || (status.skippedHashVersion ?? null) !== null) return null;
  // Release 0.1 is excluded from comparisons. It is recognized by its missing `storeMaxBytes`.
  if ((status.storeMaxBytes ?? 0) === 0) return null;
  return `${status.softwareVersion} ${status.lastApplied} ${hashVersionOf(status)}`;
}
