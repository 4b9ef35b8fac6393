import type { NodeStatus } from "@quorate/wire";
import type { Clock } from "../ports/clock.ts";

/** Returns a status that is younger than `maxAgeMs`; a new one for 0. */
export type SharedStatus = (maxAgeMs: number) => NodeStatus;

/**
 * Caches the status for all streams, because building it is most of a dashboard's cost to a node.
 */
export function shareStatus(assemble: () => NodeStatus, clock: Clock): SharedStatus {
  let last: { readonly status: NodeStatus; readonly atMs: number } | null = null;
  return (maxAgeMs) => {
    const atMs = clock.nowMs();
    if (last === null || atMs - last.atMs >= maxAgeMs) last = { status: assemble(), atMs };
    return last.status;
  };
}
