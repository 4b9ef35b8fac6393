/*
 * An endpoint that is not in the member list may be a load balancer, which picks a node for each
 * connection. To reach a particular node through a balancer, the client reconnects until the
 * balancer picks that node.
 */
import type { NodeId, NodeStatus } from "@quorate/wire";
import { type QuorateClient, RequestError } from "@quorate/client/lib";

import { CommandError } from "../../shell/errors.ts";
import { wasConnectionAccepted } from "./node-answer.ts";
import { type NodeObservation, statusOf } from "../health/node-health.ts";

/**
 * How many connections are made to find a node. This is enough for a round-robin balancer to visit
 * every node of the largest cluster.
 */
const SEARCH_CONNECTIONS_MAX = 10;
/**
 * How long failed connections are retried. A balancer may pick a paused node, which costs one
 * handshake timeout. This limit allows for two such timeouts.
 */
const SEARCH_MAX_MS = 3500;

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

/**
 * Requests the status at `endpoint`. If that may be a balancer, reconnects until a node's status
 * satisfies `isWanted`, or else returns the last status received.
 * A balancer without health checks may pick a dead node. The connection is then accepted, but
 * fails. Such a failure is retried while `mayRetry` returns true.
 */
export async function findMatchingStatus(
  client: Pick<QuorateClient, "status">,
  endpoint: string,
  isWanted: (status: NodeStatus) => boolean,
  mayRetry: () => boolean = () => true,
): Promise<NodeStatus> {
  const deadlineMs = performance.now() + SEARCH_MAX_MS;
  let status: NodeStatus | null = null;
  for (let attempts = 1; ; attempts += 1) {
    try {
      status = await client.status(endpoint, { reconnect: attempts > 1 });
      if (
        isWanted(status) ||
        !mayBeBalancer(endpoint, status) ||
        attempts >= SEARCH_CONNECTIONS_MAX
      ) {
        return status;
      }
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      const isExhausted = attempts >= 2 * SEARCH_CONNECTIONS_MAX || performance.now() >= deadlineMs;
      if (wasConnectionAccepted(error) && !isExhausted && mayRetry()) continue;
      if (status === null) throw error;
      return status;
    }
  }
}

/**
 * Explains why the node `relay` could not fetch the status of `member` on the client's behalf,
 * judging by the relay's own status.
 */
export function describeRelayFailure(relay: NodeStatus, member: NodeId | null): string {
  const isLinkDown =
    relay.peers.some(({ id, connected }) => id === member && !connected) ||
    relay.faults.some(({ peer, dropRate }) => peer === member && dropRate === 1);
  return isLinkDown ? `${relay.nodeId} cannot reach it` : `no reply through ${relay.nodeId}`;
}

/**
 * Corrects the results of the status requests (`nodes`) when the client can reach the members only
 * through a balancer. A failed direct connection then says nothing about a member's health. Each
 * such error is replaced by a description based on the status of the node that replied through the
 * balancer.
 */
export function replaceDirectConnectionErrors(
  nodes: readonly NodeObservation[],
): NodeObservation[] {
  const balancerObservation = nodes.find(
    (node) => isBehindBalancer(node) && node.address !== statusOf(node)?.address,
  );
  const relay = balancerObservation === undefined ? null : statusOf(balancerObservation);
  if (balancerObservation === undefined || relay === null) return [...nodes];
  return nodes.map((node) => {
    const member = relay.members.find(({ address }) => address === node.address);
    if (member === undefined || !hasNoConnection(node)) return node;
    const detail = describeRelayFailure(relay, member.id);
    return { ...node, answer: { kind: "unreachable", detail, via: balancerObservation.address } };
  });
}

/**
 * Whether connecting to the node failed. Two other cases are also recorded as `unreachable`, but
 * return false because the node did reply: authentication failed, or the node has no data and is
 * `waiting` to create or join a cluster.
 */
export function hasNoConnection({ answer, waiting }: NodeObservation): boolean {
  if (answer.kind !== "unreachable") return answer.kind === "refused";
  return answer.authError === undefined && waiting === undefined;
}

/** Whether the node replied at an address that is not in the member list. */
export function isBehindBalancer(node: NodeObservation): boolean {
  const status = statusOf(node);
  return status !== null && mayBeBalancer(node.address, status);
}

/** The load balancer through which the node has to be reached; null if there is none. */
export function balancerOf(node: NodeObservation): string | null {
  if (isBehindBalancer(node)) return node.address;
  return "via" in node.answer ? (node.answer.via ?? null) : null;
}

/**
 * Reconnects to `address` until the balancer routes the connection to the node `id`.
 * @throws RequestError if a balancer keeps picking other nodes, or none replies.
 */
export async function connectToNode(
  client: Pick<QuorateClient, "status">,
  { id, address }: Pick<NodeObservation, "id" | "address">,
): Promise<void> {
  const found = await findMatchingStatus(client, address, ({ nodeId }) => nodeId === id);
  if (found.nodeId === id) return;
  throw new RequestError("unreachable", "notApplied", {
    message: `expected ${id} at ${address}, but only other nodes replied`,
  });
}

/**
 * Returns the address for the next request to this node. If that is a balancer, first reconnects
 * until the balancer picks the node.
 * @throws RequestError if a balancer keeps picking other nodes.
 */
export async function routeToNode(
  client: Pick<QuorateClient, "status">,
  node: NodeObservation,
): Promise<string> {
  const balancer = balancerOf(node);
  if (balancer !== null) await connectToNode(client, { id: node.id, address: balancer });
  return balancer ?? node.address;
}

export const CONNECT_DIRECTLY_HINT =
  "give --endpoints the nodes' own addresses, from a machine that can reach them";

/**
 * For each node whose status was fetched through a load balancer, reconnects until the balancer
 * picks that node again. This keeps a request for one node from reaching another.
 * @throws CommandError if a balancer keeps picking other nodes.
 */
export async function reconnectToObservedNodes(
  client: Pick<QuorateClient, "status">,
  nodes: readonly NodeObservation[],
): Promise<void> {
  await Promise.all(
    nodes.filter(isBehindBalancer).map(async (node) => {
      try {
        await connectToNode(client, node);
      } catch (error) {
        if (!(error instanceof RequestError)) throw error;
        throw new CommandError(
          "unreachable",
          `could not reach ${node.id} through ${node.address}`,
          {
            why: [error.message],
            try: [CONNECT_DIRECTLY_HINT],
          },
        );
      }
    }),
  );
}
