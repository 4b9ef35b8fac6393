import type { QuorateClient } from "@quorate/client/lib";
import { ConnectionError, type ConnectionErrorKind } from "@quorate/wire/net";
import { classifyFailure } from "../cluster/observation/node-answer.ts";
import type { LinkProblem } from "./node-link.ts";
import type { DashInput } from "./store.ts";
import { connect } from "../connection/connect.ts";
import { onlyEndpoints } from "../connection/connection-settings.ts";
import { ClusterSubscriber } from "../cluster/observation/cluster-subscriber.ts";

/** With `--endpoints-only`, a member at another address is never dialed. */
const NOT_RELAYED: LinkProblem = { verdict: "unreachable", text: "no endpoint can reach it" };

/** Initial reconnect delay. It doubles with every failure. */
const RETRY_MIN_MS = 100;
const RETRY_MAX_MS = 2_000;

/**
 * A node that does not complete the handshake in this time is shown as not responding or
 * unreachable.
 */
const CONNECT_TIMEOUT_MS = 1_000;

/** Status updates requested per second, to match the frame rate. */
const STATE_RATE_HZ = 10;

/**
 * The most past events to request from each node on connecting, so that the dashboard can show
 * earlier elections. The events arrive in one message.
 */
const EVENT_BACKLOG_MAX = 256;

/** Milliseconds since the Unix epoch on a clock that never goes back. */
export function nowMs(): number {
  return performance.timeOrigin + performance.now();
}

export function createStreamClient(endpoints: readonly string[]): QuorateClient {
  return connect({
    endpoints: [...endpoints],
    timeoutMs: CONNECT_TIMEOUT_MS,
    clientName: "quorate-dash",
  });
}

/**
 * Subscribes to every node of the client's cluster. With `includePastEvents`, each stream starts
 * with the node's past events.
 */
export function openStreams(
  client: Pick<QuorateClient, "endpoints" | "status" | "subscribe">,
  dispatch: (input: DashInput) => void,
  includePastEvents: boolean,
  retryMaxMs: number = RETRY_MAX_MS,
): ClusterSubscriber {
  const subscriber: ClusterSubscriber = new ClusterSubscriber({
    client,
    endpoints: client.endpoints,
    stateRateMaxHz: STATE_RATE_HZ,
    eventBacklogMax: includePastEvents ? EVENT_BACKLOG_MAX : 0,
    onFollow: (address, nodeId) => dispatch({ kind: "watch", address, nodeId }),
    onUpdate: (address, report) => dispatch({ kind: "link", address, report }),
    onDuplicate: (address) => {
      subscriber.unfollow(address);
      dispatch({ kind: "forget", address });
    },
    onDisconnect: (address, error, failures) => {
      const backoffMs = Math.min(retryMaxMs, RETRY_MIN_MS * 2 ** Math.min(failures, 10));
      const delayMs = backoffMs * (0.75 + Math.random() / 2);
      const disconnectDetails = {
        problem:
          onlyEndpoints()?.includes(address) === false ? NOT_RELAYED : classifyStreamError(error),
        retryAtMs: nowMs() + delayMs,
      };
      dispatch({ kind: "link", address, report: { kind: "ended", ...disconnectDetails } });
      return delayMs;
    },
  });
  for (const endpoint of client.endpoints) subscriber.follow(endpoint, null);
  return subscriber;
}

/**
 * Errors that break an established stream. They do not tell whether the node is down. Only the next
 * connection attempt can tell that.
 */
const BROKEN_STREAM_ERRORS: ReadonlySet<ConnectionErrorKind> = new Set([
  "reset",
  "closed",
  "overflow",
]);

const NO_ROUTE_ERRORS: ReadonlySet<ConnectionErrorKind> = new Set(["timeout", "unresolved"]);

/**
 * Classifies the error that ended a stream. The result's `verdict` is the connection state that the
 * dashboard shows. `refused` means that no process listens on the port, whereas `turnedAway` means
 * that the node responded and rejected the connection.
 */
function classifyStreamError(error: Error): LinkProblem {
  const kind = error instanceof ConnectionError ? error.kind : null;
  const failure = classifyFailure(error);
  switch (failure.kind) {
    case "refused":
      return { verdict: "refused", text: "connection refused" };
    case "silent":
      return { verdict: "silent", text: "connected, but not responding" };
    case "unreachable": {
      const linkState = kind !== null && NO_ROUTE_ERRORS.has(kind) ? "unreachable" : "turnedAway";
      const isBroken = kind !== null && BROKEN_STREAM_ERRORS.has(kind);
      return { verdict: isBroken ? "connecting" : linkState, text: failure.detail };
    }
  }
}
