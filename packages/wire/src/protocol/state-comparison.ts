import type { NodeStatus } from "./node-status.ts";

/** The application's `hashVersion`, or -1 without a `hash`. Members check each other only if it is equal. */
export function hashVersionOf({ applicationHash = null, skippedHashVersion }: NodeStatus): number {
  if (applicationHash === null) return skippedHashVersion ?? -1;
  return Number(/^(\d+):/u.exec(applicationHash)?.[1] ?? 0);
}

/** Hashes are comparable between statuses with the same key. Null if this one's is not comparable. */
export function hashComparisonKey(status: NodeStatus): string | null {
  if (status.stateHash === "" || (status.skippedHashVersion ?? null) !== null) return null;
  // Release 0.1, which reports no quota, is excluded from comparisons.
  if ((status.storeMaxBytes ?? 0) === 0) return null;
  return `${status.softwareVersion} ${status.lastApplied} ${hashVersionOf(status)}`;
}
