import type { NodeStatus } from "./node-status.ts";

/** The timings of a node with the setting `slow`, which runs at a speed that a person can follow. */
export const SLOW = {
  messageDelayMs: 500,
  /** A heartbeat and its reply take one second, and then the links are quiet for another. */
  heartbeatIntervalMs: 2000,
  electionTimeoutMs: 6000,
  /** Every default timeout that waits for Raft is this many times as long. */
  timeoutFactor: 10,
} as const;

/** Whether the node has the setting `slow`. */
export function isSlow({ messageDelayMs = 0 }: Pick<NodeStatus, "messageDelayMs">): boolean {
  return messageDelayMs > 0;
}

/**
 * Scales a timeout for slow mode: returns `usualMs`, multiplied by `SLOW.timeoutFactor` if `slow`
 * is true.
 */
export function pacedMs(usualMs: number, slow: boolean | undefined): number {
  return slow === true ? usualMs * SLOW.timeoutFactor : usualMs;
}
