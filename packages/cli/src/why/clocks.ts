import { type NodeInspector, type QuorateClient, RequestError } from "@quorate/client/lib";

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

/** A warning if the nodes' clocks differ, because a timer then moves with each change of leader. */
export async function warnOfClocks(
  client: QuorateClient,
  { nodes }: ClusterReport,
): Promise<string[]> {
  const readings = nodes
    .filter((node) => statusOf(node) !== null && relayEndpoint(node) === null)
    .map(async ({ address }) => ({ clock: await measureClockOffset(client.inspect(address)) }));
  const { text, advice } = checkClocks(await Promise.all(readings));
  return advice === null ? [] : [`Timers follow the leader's clock, and ${text}: quorate doctor`];
}
