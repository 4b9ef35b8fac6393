/* Advice for a full store, shared by a node's messages and the CLI's reports. */
import { formatBytes } from "./format-bytes.ts";
import type { NodeStatus } from "../protocol/node-status.ts";

type StoreContents = Pick<
  NodeStatus,
  "keyCount" | "stateMachineLog" | "stateMachineBytes" | "stateMachineMaxBytes"
>;

/** Whether a state counts against the quota. It may do so before it has been measured. */
export function countsStateMachine({
  stateMachineBytes = null,
  stateMachineLog,
}: StoreContents): boolean {
  return stateMachineBytes !== null || stateMachineLog === "effects";
}

export function writesRefusedWhenFull(store: StoreContents): string {
  return countsStateMachine(store) ? "puts and commands that grow the state" : "puts";
}

/** The size and limit of a state machine's state, or null if the node reports none. */
export function describeStateSize(store: StoreContents): string | null {
  const { keyCount, stateMachineBytes = null, stateMachineMaxBytes = null } = store;
  if (stateMachineBytes === null || stateMachineMaxBytes === null) return null;
  const limit = formatBytes(stateMachineMaxBytes, "binary");
  const room = keyCount === 0 ? `at most ${limit}` : `the ${limit} that the keys leave it`;
  return `${formatBytes(stateMachineBytes, "binary")} of ${room}`;
}

/** How to free a part of the quota. It names only what the store holds. */
export function quotaRemedy(store: StoreContents): string {
  if (!countsStateMachine(store)) return "delete keys";
  const size = describeStateSize(store);
  const shrink = `shrink the state machine's state${size === null ? "" : ` (${size})`}`;
  return store.keyCount === 0 ? shrink : `${shrink} or delete keys`;
}
