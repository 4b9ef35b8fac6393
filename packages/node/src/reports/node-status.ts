import { randomUUID } from "node:crypto";
import type { NodeStatus } from "@quorate/wire";
import { SOFTWARE_VERSION, SLOW } from "@quorate/wire";
import type { NodeConfig } from "../config/settings.ts";

/** The parts of a status that do not change while a process runs. */
export type NodeIdentity = Pick<
  NodeStatus,
  | "clusterId"
  | "nodeId"
  | "incarnation"
  | "bootId"
  | "softwareVersion"
  | "pid"
  | "address"
  | "dataDirectory"
  | "electionTimeoutMs"
  | "heartbeatIntervalMs"
  | "messageDelayMs"
>;

/**
 * Creates a process's identity, with a new `bootId`. `stored` holds the fields that come from the
 * data directory, if there is one.
 */
export function createIdentity<Stored extends object>(
  config: NodeConfig,
  stored: Stored,
): Omit<NodeIdentity, "nodeId" | "incarnation"> & Stored {
  const { clusterId, advertiseAddress, dataDirectory } = config;
  return {
    clusterId,
    ...stored,
    bootId: randomUUID(),
    softwareVersion: SOFTWARE_VERSION,
    pid: process.pid,
    address: advertiseAddress,
    dataDirectory,
    electionTimeoutMs: config.electionTimeoutMs,
    heartbeatIntervalMs: config.heartbeatIntervalMs,
    ...(config.slow === true ? { messageDelayMs: SLOW.messageDelayMs } : {}),
  };
}
