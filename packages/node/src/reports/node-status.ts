import type { NodeStatus } from "@quorate/wire";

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
>;
