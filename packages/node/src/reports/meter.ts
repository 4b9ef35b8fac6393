import type { ClientRequest, FailureCause, RequestErrorCode } from "@quorate/wire";
import type { ConnectionError } from "@quorate/wire/net";
import type { DriverObserver } from "../driver/driver-outcomes.ts";

/**
 * The request type in a metric's label. `none` labels an error reply that belongs to no pending
 * request, such as one caused by malformed bytes or by the end of a stream.
 */
export type MeteredType = ClientRequest["type"] | `etcd.${string}` | "none";
export type MeteredCode = RequestErrorCode | FailureCause | "ok" | "cancelled";

/**
 * Receives a node's measurements, for its metrics. A node has a meter only if `http-listen` is set,
 * which spares other nodes the cost of measuring.
 */
export interface Meter extends DriverObserver {
  /** A client request has ended. `durationMs` is null if it was not timed. */
  onRequest(type: MeteredType, code: MeteredCode, durationMs: number | null): void;
  /** A write at this leader was applied, `durationMs` after it was proposed. */
  onCommit(durationMs: number): void;
  /** A connection was rejected before its handshake completed. */
  onConnectionRejected(error: ConnectionError): void;
}
