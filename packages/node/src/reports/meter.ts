import type { ClientRequest, RequestErrorCode } from "@quorate/wire";
import type { ConnectionError } from "@quorate/wire/net";
import type { DriverObserver } from "../driver/driver-outcomes.ts";

/**
 * The request type in a metric's label. `none` is for an error reply that belongs to no pending
 * request, as for malformed bytes or an ended stream.
 */
export type MeteredType = ClientRequest["type"] | `etcd.${string}` | "none";
export type MeteredCode = RequestErrorCode | "ok" | "cancelled";

/** Receives a node's measurements. Only a node with `http-listen` has one, so others pay nothing. */
export interface Meter extends DriverObserver {
  /** A client request has ended. `durationMs` is null if it was not timed. */
  onRequest(type: MeteredType, code: MeteredCode, durationMs: number | null): void;
  /** A write at this leader was applied, `durationMs` after it was proposed. */
  onCommit(durationMs: number): void;
  /** A connection was rejected before its handshake completed. */
  onRejected(error: ConnectionError): void;
}
