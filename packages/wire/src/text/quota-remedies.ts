/* Advice for a full store, shared by a node's messages and the CLI's reports. */
import { formatBytes } from "./format-bytes.ts";
import type { NodeStatus } from "../protocol/node-status.ts";
import { SNAPSHOT_BYTES_PER_KEY, STATE_QUOTA_FACTOR } from "../protocol/quota.ts";

/** A state that takes less of the store than this is not worth shrinking. */
const STATE_SHARE_MIN = 1 / 16;

const MIB = 1024 * 1024;

/** The sizing guide's rule for the disk: two snapshots, and a log as large as one. */
const DISK_BASE_BYTES = 256 * MIB;
const DISK_BYTES_PER_QUOTA_BYTE = 3;
/** Its rules for a quota that `store-max-bytes` sets. */
const DISK_BYTES_PER_SETTING_BYTE = 4;
const ROOM_BYTES_PER_SETTING_BYTE = 3 / 1.75;

type StoreContents = Pick<
  NodeStatus,
  "keyCount" | "storeBytes" | "stateMachineLog" | "stateMachineBytes" | "stateMachineMaxBytes"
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

/** How to free a part of the quota. It names only what fills the store. */
export function quotaRemedy(store: StoreContents): string {
  const { keyCount, storeBytes = 0, stateMachineBytes } = store;
  const isStateSmall =
    keyCount > 0 && STATE_QUOTA_FACTOR * (stateMachineBytes ?? 0) < STATE_SHARE_MIN * storeBytes;
  if (!countsStateMachine(store) || isStateSmall) return "delete keys";
  const size = describeStateSize(store);
  const shrink = `shrink the state machine's state${size === null ? "" : ` (${size})`}`;
  return keyCount === 0 ? shrink : `${shrink} or delete keys`;
}

type DiskUse = Pick<
  NodeStatus,
  "keyCount" | "payloadBytes" | "storeBytes" | "storeMaxBytes" | "storeRoomBytes" | "diskBytes"
>;

/** A warning if a node's disk is too small for its quota, and the store already needs half of it. */
export function describeSmallDisk(status: DiskUse): string | null {
  const { keyCount, storeBytes = 0, storeMaxBytes = 0, diskBytes = null } = status;
  if (diskBytes === null || storeBytes === 0) return null;
  // A quota that is set, or at its cap, counts less for a small key than a snapshot stores.
  const snapshotBytes = (status.payloadBytes ?? 0) + SNAPSHOT_BYTES_PER_KEY * keyCount;
  const usedBytes = DISK_BYTES_PER_QUOTA_BYTE * Math.max(storeBytes, snapshotBytes);
  const neededBytes = DISK_BASE_BYTES + (usedBytes / storeBytes) * storeMaxBytes;
  if (diskBytes >= neededBytes || usedBytes < diskBytes / 2) return null;
  const [size, needed] = [diskBytes, neededBytes].map((bytes) => formatBytes(bytes, "binary"));
  const settingBytes = largestSettingBytes(diskBytes, status);
  const setting = settingBytes > 0 ? `, or set store-max-bytes to at most ${settingBytes}` : "";
  return `has a disk of ${size}, but a full store needs ${needed}: enlarge the disk${setting}`;
}

/** A setting just below the default quota would admit more small keys than the memory holds. */
function largestSettingBytes(diskBytes: number, status: DiskUse): number {
  const byDisk = (diskBytes - DISK_BASE_BYTES) / DISK_BYTES_PER_SETTING_BYTE;
  const byMemory = (status.storeRoomBytes ?? Infinity) / ROOM_BYTES_PER_SETTING_BYTE;
  return Math.floor(Math.min(byDisk, byMemory, status.storeMaxBytes ?? 0) / MIB) * MIB;
}
