import { readdirSync } from "node:fs";
import { SOFTWARE_VERSION } from "@quorate/wire";
import { usableMemoryBytes } from "../config/memory-quota.ts";
import { cpuSeconds, residentBytes } from "../handlers/parent/handler-usage.ts";
import type { AccessState } from "../kv/access/access-state.ts";
import { ADMIN_RIGHTS } from "../kv/access/rights.ts";
import type { ExpiringCredential } from "../security/expiry.ts";
import type { StateMetric } from "./state-metrics.ts";

/**
 * The inputs of the process metrics. They are available even while the node is loading its data or
 * waiting to join a cluster.
 */
export interface ProcessState {
  readonly clusterId: string;
  readonly name: string;
  readonly isWaitingToJoin: boolean;
  readonly isLoading: boolean;
  readonly diskFreeBytes: number | null;
  readonly maxFileDescriptors: number | null;
  readonly expiringCredentials: readonly ExpiringCredential[];
  /** Null until the node has loaded its data. */
  readonly access: AccessState | null;
}

/**
 * Process-level metrics. The Prometheus library's defaults are not used: they start timers that an
 * embedded node could never stop, and some fail `promtool check metrics`. The `process_` metrics
 * here have their standard meaning.
 */
export const PROCESS_METRICS: readonly StateMetric<ProcessState>[] = [
  [
    "quorate_build_info",
    "Always 1. Its labels describe the node.",
    ({ clusterId, name }) => [[{ version: SOFTWARE_VERSION, cluster_id: clusterId, name }, 1]],
    "version",
    "cluster_id",
    "name",
  ],
  [
    "quorate_node_waiting",
    "Whether the node waits to become a member, or was removed.",
    (state) => state.isWaitingToJoin,
  ],
  ["quorate_node_loading", "Whether the node is loading its data.", (state) => state.isLoading],
  ["quorate_disk_free_bytes", "Free space for the data directory.", (state) => state.diskFreeBytes],
  [
    "quorate_certificate_expiry_timestamp_seconds",
    "The earliest expiry, per kind, of the certificates that the node cannot renew itself.",
    ({ expiringCredentials, access }) => [
      ...earliestPerKind(expiringCredentials).map(
        ({ kind, expiresAtMs }) => [{ kind }, expiresAtMs / 1000] as const,
      ),
      [{ kind: "user" }, access === null ? null : earliestUserExpirySeconds(access)],
    ],
    "kind",
  ],
  [
    "quorate_certificate_lifetime_seconds",
    "The total validity period of the first certificate of each kind to expire.",
    ({ expiringCredentials }) =>
      earliestPerKind(expiringCredentials).map(({ kind, validFromMs, expiresAtMs }) => [
        { kind },
        (expiresAtMs - validFromMs) / 1000,
      ]),
    "kind",
  ],
  [
    "quorate_memory_limit_bytes",
    "The container's memory limit, or else the machine's memory.",
    usableMemoryBytes,
  ],
  [
    "process_resident_memory_bytes",
    "Resident memory, with that of a state machine's processes.",
    residentBytes,
  ],
  [
    "process_cpu_seconds_total",
    "User and system CPU time, with that of a state machine's processes.",
    cpuSeconds,
  ],
  ["process_start_time_seconds", "When the process started.", () => performance.timeOrigin / 1000],
  ["process_open_fds", "Open file descriptors.", openDescriptorCount],
  ["process_max_fds", "The limit on open file descriptors.", (state) => state.maxFileDescriptors],
];

/** For each kind of credential, the one that expires first. */
function earliestPerKind(expiring: readonly ExpiringCredential[]): ExpiringCredential[] {
  const latestFirst = expiring.toSorted((a, b) => b.expiresAtMs - a.expiresAtMs);
  return [...new Map(latestFirst.map((one) => [one.kind, one])).values()];
}

/**
 * The earliest expiry among the users' certificates. Only each user's newest certificate counts,
 * because an older one stays on record after a renewal.
 */
function earliestUserExpirySeconds(access: AccessState): number | null {
  let earliestMs = Infinity;
  for (const { certificates } of access.infoFor(ADMIN_RIGHTS).users) {
    if (certificates.length === 0) continue;
    earliestMs = Math.min(
      earliestMs,
      Math.max(...certificates.map(({ expiresAtMs }) => expiresAtMs)),
    );
  }
  return earliestMs === Infinity ? null : earliestMs / 1000;
}

/**
 * The number of open file descriptors, without the one that this function opens to read
 * `/proc/self/fd`. Null if there is no `/proc`, or the process has run out of descriptors.
 */
function openDescriptorCount(): number | null {
  try {
    return readdirSync("/proc/self/fd").length - 1;
  } catch {
    return null;
  }
}
