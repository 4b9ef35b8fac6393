import type { Connection } from "@quorate/wire/net";

/**
 * How long packet loss may stall a TCP stream, in round trips. It allows for a packet that is
 * dropped twice, which costs two retransmission timeouts. On a fast link this is far less than an
 * election timeout, so tolerating such a stall does not delay elections.
 */
const STALL_ROUND_TRIPS = 12;
const STALL_MAX_MS = 1500;

/**
 * Whether the peer's silence on `connection` may be caused by packet loss rather than by a failure.
 * Bulk data can congest the link, so this is true for a short time after bulk data last made
 * progress.
 */
export function mayStall({ bulkProgress }: Connection, nowMs: number): boolean {
  const { atMs, roundTripMs } = bulkProgress;
  return nowMs - atMs < Math.min(STALL_MAX_MS, STALL_ROUND_TRIPS * roundTripMs);
}
