import type { Workload } from "./workloads.ts";

/** What one run of a workload came to, as its clients saw it. */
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

/** Counted from the call. `watch` is the time from the call of a put to its event at a watcher. */
export type MixedLatencies = Readonly<Record<"get" | "put" | "txn" | "watch", Quantiles>>;

/** A fresh cluster that runs. */
export interface RunningSystem {
  /** Its nodes: the leader comes first. */
  pids(): readonly number[];
  /** The program that makes the load. It prints a line after the warm-up, then {@link LoadFigures} as one. */
  loadCommand(workload: Workload): readonly [string, ...string[]];
  /** Kills the leader repeatedly. The latencies are those of the first write after each kill. */
  failOver?(times: number): LoadFigures;
  stop(): Promise<void>;
}

export interface System {
  readonly name: string;
  /** Why it cannot run here, and what helps; null: it can. */
  whyMissing(): string | null;
  /** Absent: it has something that corresponds to every workload. */
  takes?(workload: Workload): boolean;
  start(): Promise<RunningSystem>;
}
