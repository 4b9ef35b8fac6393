import { readFileSync } from "node:fs";
import type { EtcdConfig } from "../config/etcd-config.ts";
import { PORT_LIMITS } from "./assembly-options.ts";

/**
 * File descriptors reserved for the node itself: its database, snapshots, log file, connections to
 * peers, the HTTP port, and sockets that are being refused because of the limit.
 */
const OWN_DESCRIPTORS = 128;
/** This many connections are accepted even under a very low limit. */
const CONNECTIONS_MIN = 16;

/** The process's limit on open files (`ulimit -n`), or null if it cannot be read. */
export function readDescriptorLimit(): number | null {
  try {
    const limits = readFileSync("/proc/self/limits", "utf8");
    const soft = /^Max open files\s+(\d+)/mu.exec(limits)?.[1];
    return soft === undefined ? null : Number(soft);
  } catch {
    return null;
  }
}

/** Lowers `connectionsMax` if necessary, to leave the node the descriptors that it needs. */
export function capConnections(
  connectionsMax: number,
  limit: number | null = readDescriptorLimit(),
): number {
  if (limit === null) return connectionsMax;
  return Math.min(connectionsMax, Math.max(CONNECTIONS_MIN, limit - OWN_DESCRIPTORS));
}

/**
 * The connection limit for each port. If the node serves etcd's API, the native port and the etcd
 * port each get half of the available descriptors.
 */
export function connectionsPerPort(
  { etcdListen }: EtcdConfig,
  limit: number | null = readDescriptorLimit(),
): number {
  const ports = etcdListen === undefined ? 1 : 2;
  return Math.floor(capConnections(ports * PORT_LIMITS.connectionsMax, limit) / ports);
}
