import { randomUUID } from "node:crypto";
import { SOFTWARE_VERSION } from "@quorate/wire";
import type { NodeConfig } from "../config/node-config.ts";
import type { RaftConfig } from "../raft/index.ts";
import { RAFT_DEFAULTS } from "../raft/index.ts";
import type { SqliteStorage } from "../storage/index.ts";
import type { NodeIdentity } from "../reports/node-status.ts";

/** The identity of this process for its lifetime. Each call generates a new `bootId`. */
export function identityOf(config: NodeConfig, storage: SqliteStorage): NodeIdentity {
  const { clusterId, advertiseAddress, dataDirectory } = config;
  return {
    clusterId,
    nodeId: storage.identity.nodeId,
    incarnation: storage.identity.incarnation,
    bootId: randomUUID(),
    softwareVersion: SOFTWARE_VERSION,
    pid: process.pid,
    address: advertiseAddress,
    dataDirectory,
    electionTimeoutMs: config.electionTimeoutMs,
    heartbeatIntervalMs: config.heartbeatIntervalMs,
  };
}

/** The core's configuration: durations are converted to ticks, and the rest are defaults. */
export function raftConfigOf(config: NodeConfig): RaftConfig {
  const { nodeId, tickIntervalMs, heartbeatIntervalMs, electionTimeoutMs } = config;
  const { leaseReads, trailingEntries } = config;
  return {
    ...RAFT_DEFAULTS,
    nodeId,
    heartbeatTicks: heartbeatIntervalMs / tickIntervalMs,
    electionTicks: electionTimeoutMs / tickIntervalMs,
    leaseReads,
    trailingEntries,
  };
}
