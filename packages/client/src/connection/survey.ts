import type { NodeStatus } from "@quorate/wire";
import type { RequestLimits } from "../arguments/options-argument.ts";
import { RequestError } from "../runtime/request-error.ts";
import { callRequest } from "./call-request.ts";
import type { ClientCalls } from "./client-calls.ts";

/** The result of asking every known node for its status. */
export interface Survey {
  /** Only from nodes that belong to the client's own cluster. */
  readonly statuses: readonly (readonly [endpoint: string, status: NodeStatus])[];
  /** The errors of the nodes that returned no status. */
  readonly failures: readonly RequestError[];
}

/**
 * Fetches the status of every node: first from the client's endpoints, then from any other members
 * listed in their replies.
 * @param operationName the name of the calling operation, for error messages.
 * @throws RequestError `mixedClusters` if the endpoints belong to different clusters.
 */
export async function surveyNodes(
  calls: ClientCalls,
  limits: RequestLimits,
  operationName: string,
): Promise<Survey> {
  const { nodes } = calls.context;
  const statuses = new Map<string, NodeStatus>();
  const failures: RequestError[] = [];
  const fetchStatus = async (endpoint: string): Promise<void> => {
    const request = callRequest("Status", {
      operationName,
      fields: () => ({}),
      extractResult: ({ status }) => status,
    });
    try {
      const status = await calls.call(0, limits, { ...request, pinnedTo: endpoint });
      nodes.learnFromStatus(endpoint, status);
      statuses.set(endpoint, status);
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      failures.push(error);
    }
  };
  const initialEndpoints = nodes.endpoints;
  await Promise.all(initialEndpoints.map(fetchStatus));
  await Promise.all(
    nodes.endpoints.filter((endpoint) => !initialEndpoints.includes(endpoint)).map(fetchStatus),
  );
  const mixedClustersError = nodes.sameClusterCheck.evaluate(true);
  if (mixedClustersError !== null) throw mixedClustersError;
  const ownClusterStatuses = [...statuses].filter(
    ([endpoint]) => nodes.link(endpoint).mismatch === null,
  );
  return { statuses: ownClusterStatuses, failures };
}
