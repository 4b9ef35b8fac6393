import { type NodeInspector, type QuorateClient, RequestError } from "@quorate/client/lib";
import type { NodeStatus } from "@quorate/wire";

import { relayEndpoint, statusOf } from "../cluster/health/node-health.ts";
import type { ClusterReport } from "../cluster/health/report-types.ts";
import { checkClocks, type NodeTiming } from "./timing.ts";

const CLOCK_READINGS = 5;
const CLOCK_RESOLUTION_MS = 1;

export function nullOnRequestError<T>(request: Promise<T>): Promise<T | null> {
  return request.catch((error: unknown) => {
    if (error instanceof RequestError) return null;
    throw error;
  });
}

/**
 * Measures the node's clock offset. Keeps the reading with the shortest round trip, which has the
 * smallest error.
 */
export async function measureClockOffset(node: NodeInspector): Promise<NodeTiming["clock"]> {
  let best: NodeTiming["clock"] = null;
  for (let reading = 0; reading < CLOCK_READINGS; reading += 1) {
    const sentMs = Date.now();
    const reply = await nullOnRequestError(node.measure(0));
    if (reply === null) break;
    const halfTripMs = (Date.now() - sentMs) / 2;
    const errorMs = halfTripMs + CLOCK_RESOLUTION_MS;
    if (best === null || errorMs < best.errorMs) {
      best = { aheadMs: reply.wallMs - sentMs - halfTripMs, errorMs };
    }
  }
  return best;
}

/** What depends on the members' wall clocks now. */
export function clockDependents(leader: NodeStatus | null): string[] {
  const hasTimers = (leader?.stateMachineActivity?.timers ?? 0) > 0;
  return [
    ...(hasTimers ? ["timers follow the leader's clock"] : []),
    ...((leader?.expiringKeys ?? 0) > 0 ? ["keys expire by the majority's clock"] : []),
  ];
}

/**
 * A warning if the nodes' clocks differ. A timer then moves with each change of leader, and keys
 * expire late once another member is missing.
 */
export async function warnOfClocks(
  client: QuorateClient,
  { nodes }: ClusterReport,
  dependents: readonly string[],
): Promise<string[]> {
  const readings = nodes
    .filter((node) => statusOf(node) !== null && relayEndpoint(node) === null)
    .map(async ({ address }) => ({ clock: await measureClockOffset(client.inspect(address)) }));
  const { text, advice } = checkClocks(await Promise.all(readings));
  if (advice === null) return [];
  const warning = `${dependents.join(", ")}, and ${text}: quorate doctor`;
  return [warning.charAt(0).toUpperCase() + warning.slice(1)];
}
