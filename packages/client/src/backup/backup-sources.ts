import type { NodeStatus } from "@quorate/wire";
import { callRequest } from "../connection/call-request.ts";
import type { ClientCalls } from "../connection/client-calls.ts";
import type { RequestLimits } from "../arguments/options-argument.ts";
import { RequestError } from "../runtime/request-error.ts";

export interface BackupSources {
  /** Endpoints of the client's own history, the most suitable first. */
  readonly endpoints: readonly string[];
  /** Why others gave no status. */
  readonly failures: readonly RequestError[];
}

/** Asks the client's endpoints, and then the members that they name, for their status. */
export async function findBackupSources(
  calls: ClientCalls,
  limits: RequestLimits,
  isStale: boolean,
): Promise<BackupSources> {
  const { nodes } = calls.context;
  const statuses = new Map<string, NodeStatus>();
  const failures: RequestError[] = [];
  const ask = async (endpoint: string): Promise<void> => {
    const request = callRequest("Status", {
      verb: "backup",
      fields: () => ({}),
      read: ({ status }) => status,
    });
    try {
      const status = await calls.call(0, limits, { ...request, pinnedTo: endpoint });
      nodes.learn(endpoint, status);
      statuses.set(endpoint, status);
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      failures.push(error);
    }
  };
  const given = nodes.endpoints;
  await Promise.all(given.map(ask));
  await Promise.all(nodes.endpoints.filter((endpoint) => !given.includes(endpoint)).map(ask));
  const refusal = nodes.check.judge(true);
  if (refusal !== null) throw refusal;
  const endpoints = [...statuses]
    .filter(([endpoint]) => nodes.link(endpoint).mismatch === null)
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
