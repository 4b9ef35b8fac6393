import type { QuorateClient } from "@quorate/client/lib";
import { followNode } from "../cluster/observation/follow-member.ts";
import { connect } from "../connection/connect.ts";
import type { DashInput } from "./store.ts";
import { NodeStreams } from "./stream.ts";

/** A node that does not complete the handshake in this time counts as silent or lost. */
const CONNECT_TIMEOUT_MS = 1_000;

/** Status updates requested per second, to match the frame rate. */
const STATE_RATE_HZ = 10;

/** Past events requested from each node, in one message, so that earlier elections are shown. */
const EVENT_BACKLOG_MAX = 256;

/** Milliseconds since the Unix epoch on a clock that never goes back. */
export function nowMs(): number {
  return performance.timeOrigin + performance.now();
}

export function streamClient(endpoints: readonly string[]): QuorateClient {
  return connect({
    endpoints: [...endpoints],
    timeoutMs: CONNECT_TIMEOUT_MS,
    clientName: "quorate-dash",
  });
}

/**
 * Subscribes to every node of the client's cluster. With `hasPast`, starts with their past events.
 */
export function openStreams(
  client: QuorateClient,
  dispatch: (input: DashInput) => void,
  hasPast: boolean,
  retryMaxMs?: number,
): NodeStreams {
  const { endpoints } = client;
  const streams = new NodeStreams({
    subscribe: (address, handlers, stream, member) =>
      followNode({ client, address, member, endpoints, stream }, handlers),
    dispatch,
    nowMs,
    retryMaxMs,
    random: Math.random,
    stateRateMaxHz: STATE_RATE_HZ,
    eventBacklogMax: hasPast ? EVENT_BACKLOG_MAX : 0,
  });
  for (const endpoint of endpoints) streams.follow(endpoint, null);
  return streams;
}
