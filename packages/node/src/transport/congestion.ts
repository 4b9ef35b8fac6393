import type { Connection } from "@quorate/wire/net";

/**
 * How long a stall may last, in round trips: a packet that is dropped twice stalls its stream for
 * two retransmission timeouts. On a fast link this is far less than an election timeout, and so has
 * no effect on elections.
 */
const STALL_ROUND_TRIPS = 12;
const STALL_MAX_MS = 1500;

/**
 * Whether `connection` carried bulk data so recently that silence may be TCP recovering from loss.
 */
export function mayStall({ bulkProgress }: Connection, nowMs: number): boolean {
  const { atMs, roundTripMs } = bulkProgress;
  return nowMs - atMs < Math.min(STALL_MAX_MS, STALL_ROUND_TRIPS * roundTripMs);
}
