import { EXPIRY_MAX_MS, expiryId } from "@quorate/wire";
import type { RequestLimits } from "../arguments/options-argument.ts";
import { callRequest } from "../connection/call-request.ts";
import type { ClientCalls } from "../connection/client-calls.ts";

/**
 * Asks for the time by which the cluster expires keys, and returns a clock that runs on from there.
 * That clock lags by the time of the reply, and is never ahead. Null if the cluster stores no
 * expiry times yet, because its upgrade is not finished.
 */
export async function readClusterClock(
  calls: ClientCalls,
  limits: RequestLimits,
): Promise<(() => number) | null> {
  const request = callRequest("LeaseTimeToLive", {
    operationName: "reading of the cluster's time",
    fields: () => ({ leaseId: expiryId(EXPIRY_MAX_MS), keys: false }),
    extractResult: ({ ttlMs }) => ({ leftMs: ttlMs }),
  });
  const { leftMs } = await calls.call(0, limits, request);
  if (leftMs === null) return null;
  const { stack } = calls.context.platform;
  const offsetMs = EXPIRY_MAX_MS - leftMs - stack.nowMs();
  return () => stack.nowMs() + offsetMs;
}
