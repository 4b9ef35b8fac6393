import type { NodeStatus } from "@quorate/wire";
import type { Clock } from "../ports/clock.ts";

/** Gives a status that is younger than `maxAgeMs`; with 0 a new one. */
export type SharedStatus = (maxAgeMs: number) => NodeStatus;

/** To put a status together is most of what a dashboard costs a node: several streams share one. */
export function shareStatus(assemble: () => NodeStatus, clock: Clock): SharedStatus {
  let last: { readonly status: NodeStatus; readonly atMs: number } | null = null;
  return (maxAgeMs) => {
    const atMs = clock.nowMs();
    if (last === null || atMs - last.atMs >= maxAgeMs) last = { status: assemble(), atMs };
    return last.status;
  };
}
