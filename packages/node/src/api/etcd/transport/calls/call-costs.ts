/*
 * How many bytes the connections and calls of etcd clients count against the node's memory budget.
 * The sizes were measured on Node.js 26.
 */
import type { MethodName, RequestOp, TxnRequest } from "@quorate/wire/etcd";
import { METHODS } from "@quorate/wire/etcd";
import type { MemoryUse } from "../../../../budget/shares.ts";

/** The memory for a socket and its HTTP session. `encrypted` includes the TLS buffers. */
export const CONNECTION_BYTES: { readonly plain: number; readonly encrypted: number } = {
  plain: 40 * 1024,
  encrypted: 96 * 1024,
};
/** The memory for each user who makes calls on a connection. */
export const CALLER_BYTES = 2048;
/** The memory for one call and its HTTP/2 stream, excluding the headers. */
export const CALL_BYTES = 3584;
/** The overhead of a response that waits to be written, excluding its payload. */
export const RESPONSE_OVERHEAD_BYTES = 384;

const REQUEST_BYTES = 1024;
/**
 * The memory for one decoded protobuf field, including its copy in the request that is translated
 * to Quorate's own protocol.
 */
const FIELD_BYTES = 192;

/**
 * The memory for one request, which exists in three forms: as received, decoded, and re-encoded for
 * the log.
 */
export function requestMemoryBytes(messageBytes: number, fieldCount: number): number {
  return REQUEST_BYTES + 2 * messageBytes + FIELD_BYTES * fieldCount;
}

/** The memory charged for each open call of a method. */
export interface CallCost {
  readonly use: MemoryUse;
  readonly bytes: number;
  /**
   * Whether the call may use the memory reserved for lease renewals and deletes. `maybe` if that
   * depends on the request.
   */
  readonly mayUseReserve: "yes" | "maybe" | "no";
}

const ORDINARY_CALL_COST: CallCost = { use: "requests", bytes: CALL_BYTES, mayUseReserve: "no" };
const RESERVE_ELIGIBLE_CALL_COST: CallCost = { ...ORDINARY_CALL_COST, mayUseReserve: "yes" };
const WAITING_CALL_COST: CallCost = { use: "waiters", bytes: 16 * 1024, mayUseReserve: "no" };

const COST_BY_METHOD: { readonly [Name in MethodName]?: CallCost } = {
  DeleteRange: RESERVE_ELIGIBLE_CALL_COST,
  Compact: RESERVE_ELIGIBLE_CALL_COST,
  LeaseRevoke: RESERVE_ELIGIBLE_CALL_COST,
  Unlock: RESERVE_ELIGIBLE_CALL_COST,
  Resign: RESERVE_ELIGIBLE_CALL_COST,
  // Kubernetes deletes with transactions.
  Txn: { ...ORDINARY_CALL_COST, mayUseReserve: "maybe" },
  LeaseKeepAlive: { use: "connections", bytes: 6 * 1024, mayUseReserve: "yes" },
  Watch: { use: "watches", bytes: 8 * 1024, mayUseReserve: "no" },
  Lock: WAITING_CALL_COST,
  Campaign: WAITING_CALL_COST,
  Observe: WAITING_CALL_COST,
  HealthWatch: WAITING_CALL_COST,
};

/**
 * The upper limit on a connection's concurrent HTTP/2 streams. `maxReservationBytes` is the most
 * memory that the connection may request from the budget at once. The limit allows one stream per
 * 6000 bytes, for two reasons:
 * - A long-lived call, such as a watch, costs more than that. Such calls therefore run out of
 * memory before they use up the streams, so a stream is always free for the next call.
 * - An ordinary call costs less than that. A burst of ordinary calls on all streams therefore fits
 * the budget. Exceeding the budget would close the connection.
 */
export function maxStreamsFor(maxReservationBytes: number): number {
  return Math.floor(maxReservationBytes / 6000);
}

export function costOf(name: MethodName): CallCost {
  return COST_BY_METHOD[name] ?? ORDINARY_CALL_COST;
}

/**
 * Whether a request may use the reserved memory, because it renews a lease or frees resources. This
 * may decode `message`, so call it only for small requests.
 * @throws Error if `message` is malformed.
 */
export function mayUseReservedMemory(name: MethodName, message: Buffer): boolean {
  if (name === "Watch") return METHODS.Watch.request.decode(message).createRequest === null;
  if (name !== "Txn") return costOf(name).mayUseReserve === "yes";
  const steps = flattenSteps(METHODS.Txn.request.decode(message));
  return (
    steps.some((step) => step.requestDeleteRange !== null) &&
    steps.every((step) => step.requestPut === null)
  );
}

function flattenSteps({ success, failure }: TxnRequest): RequestOp[] {
  return [...success, ...failure].flatMap((step) =>
    step.requestTxn === null ? [step] : [step, ...flattenSteps(step.requestTxn)],
  );
}
