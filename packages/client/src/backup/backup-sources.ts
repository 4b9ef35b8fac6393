import type { NodeStatus } from "@quorate/wire";
import { surveyNodes } from "../connection/survey.ts";
import type { ClientCalls } from "../connection/client-calls.ts";
import type { RequestLimits } from "../arguments/options-argument.ts";
import type { RequestError } from "../runtime/request-error.ts";

export interface BackupSources {
  /** Endpoints of the client's own lineage, the most suitable first. */
  readonly endpoints: readonly string[];
  /** Why others gave no status. */
  readonly failures: readonly RequestError[];
}

export async function findBackupSources(
  calls: ClientCalls,
  limits: RequestLimits,
  isStale: boolean,
): Promise<BackupSources> {
  const { statuses, failures } = await surveyNodes(calls, limits, "backup");
  const endpoints = statuses
    .toSorted(([, a], [, b]) => compare(a, b, isStale))
    .map(([endpoint]) => endpoint);
  return { endpoints, failures };
}

/**
 * After a read barrier every node has the same state, so a follower spares the leader the work.
 * Without one, the node that has applied the most loses the least.
 */
function compare(a: NodeStatus, b: NodeStatus, isStale: boolean): number {
  const bySoundness = Number(isSuspect(a)) - Number(isSuspect(b));
  const byProgress = b.lastApplied - a.lastApplied;
  const byRole = rankOf(a) - rankOf(b);
  const criteria = isStale ? [bySoundness, byProgress, byRole] : [bySoundness, byRole, byProgress];
  return criteria.find((order) => order !== 0) ?? 0;
}

function isSuspect({ differsFrom }: NodeStatus): boolean {
  return (differsFrom ?? null) !== null;
}

function rankOf({ role, leaderId, storageState }: NodeStatus): number {
  if (role === "leader") return 1;
  return leaderId !== null && storageState === "ok" ? 0 : 2;
}
