/* An endpoint that is no member's address may be a load balancer, which picks a node per connection. */
import type { NodeId, NodeStatus } from "@quorate/wire";
import { type QuorateClient, RequestError } from "@quorate/wire/client";

import { CommandError } from "../shell/errors.ts";
import { type NodeObservation, statusOf } from "./node-health.ts";

/** Enough for a round-robin balancer to visit every node of the largest cluster. */
const CONNECTIONS_MAX = 10;

export function mayBeBalancer(endpoint: string, { members }: Pick<NodeStatus, "members">): boolean {
  return !members.some(({ address }) => address === endpoint);
}

/** False for a node that is partitioned, removed or not added yet. */
export function knowsLeader({
  leaderId,
  retired,
}: Pick<NodeStatus, "leaderId" | "retired">): boolean {
  return leaderId !== null && !retired;
}

/** The status at `endpoint`. Through a balancer, it reconnects until a node satisfies `isWanted`, or gives up. */
export async function statusOfWanted(
  client: Pick<QuorateClient, "status">,
  endpoint: string,
  isWanted: (status: NodeStatus) => boolean,
): Promise<NodeStatus> {
  let status = await client.status(endpoint);
  for (let made = 1; made < CONNECTIONS_MAX; made += 1) {
    if (isWanted(status) || !mayBeBalancer(endpoint, status)) break;
    try {
      status = await client.status(endpoint, { reconnect: true });
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      if (error.code === "timeout") break;
    }
  }
  return status;
}

/**
 * Makes the client's connections lead to the nodes that were observed at their addresses, so that a
 * request for one node does not reach another.
 *
 * @throws CommandError if a balancer keeps picking other nodes.
 */
export async function connectToObserved(
  client: Pick<QuorateClient, "status">,
  nodes: readonly NodeObservation[],
): Promise<void> {
  const pin = async (id: NodeId, address: string): Promise<void> => {
    const found = await statusOfWanted(client, address, ({ nodeId }) => nodeId === id).catch(
      () => null,
    );
    if (found?.nodeId === id) return;
    throw new CommandError("unreachable", `${address} no longer leads to ${id}`, {
      why: ["this command needs a direct connection to each node, not a load balancer"],
    });
  };
  await Promise.all(
    nodes.flatMap((node) => {
      const status = statusOf(node);
      return status !== null && mayBeBalancer(node.address, status)
        ? pin(node.id, node.address)
        : [];
    }),
  );
}
