import type { Workload } from "./workloads.ts";

/** The results of one run of a workload, as measured by its clients. */
export interface LoadFigures {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
  readonly failed: number;
  /** Processor time of the clients' process, for one request. */
  readonly clientUs: number;
  /** Present for the operation `mixed`. */
  readonly mixed?: MixedLatencies;
}

export type Quantiles = Readonly<Record<"p50Ms" | "p99Ms" | "p999Ms" | "maxMs", number>>;

/**
 * Latencies, measured from when each request is issued. `watch` is the time from issuing a put
 * until a watcher receives its event.
 */
export type MixedLatencies = Readonly<Record<"get" | "put" | "txn" | "watch", Quantiles>>;

/** A fresh, running cluster. */
export interface RunningSystem {
  /** The process ids of its nodes, with the leader first. */
  pids(): readonly number[];
  /**
   * The command of the load generator. It prints a line after the warm-up, then {@link LoadFigures}
   * as one line of JSON.
   */
  loadCommand(workload: Workload): readonly [string, ...string[]];
  /** Kills the leader repeatedly. The latencies are those of the first write after each kill. */
  failOver?(times: number): LoadFigures;
  stop(): Promise<void>;
}

/** A fresh cluster on emulated hosts. */
export interface HostedCluster extends Pick<RunningSystem, "loadCommand" | "stop"> {
  /** The index of the leader's host, and its process id. */
  findLeader(): Promise<{ at: number; pid: number }>;
}

export interface System {
  readonly name: string;
  /** Why the system cannot run on this machine and how to fix that, or null if it can. */
  unavailableReason(): string | null;
  /** Whether it can run this workload. If absent, it supports all of them. */
  supports?(workload: Workload): boolean;
  start(workload: Workload): Promise<RunningSystem>;
}
