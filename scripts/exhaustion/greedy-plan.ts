import type { TlsMaterial } from "@quorate/wire/net";
import type { SeededRandom } from "@quorate/wire/random";

export const CLUSTER_ID = "limited";
/** The prefix of the keys that fill the store. `data/large/N` are of 1 MB. */
export const DATA = { key: Buffer.from("data/"), rangeEnd: Buffer.from("data0") } as const;
export const LARGE_KEY: Buffer = Buffer.from("data/large/0");

/** The name of a counter that must never be incremented. */
export const INTERNAL_ERRORS = "internal errors";

export interface NodeAddresses {
  readonly native: string;
  readonly etcd: string;
}

/** The configuration that is passed to the greedy clients' process. */
export interface GreedyPlan {
  /** The leader comes first. */
  readonly nodes: readonly NodeAddresses[];
  /** One of them has no certificate. */
  readonly users: Readonly<Record<string, TlsMaterial>>;
  /** The oldest revision that can be watched. */
  readonly revision: number;
  readonly seed: string;
  /** The names of the workloads to run. Empty: all. */
  readonly only: readonly string[];
}

export interface WorkloadContext {
  readonly node: NodeAddresses;
  readonly tls: TlsMaterial;
  readonly revision: number;
  readonly random: SeededRandom;
  /** Closes the connections of this round. */
  readonly signal: AbortSignal;
  count(what: string): void;
}

/**
 * Runs one round of a load that consumes a node's memory or CPU. Its connections stay open until
 * the signal aborts.
 */
export type Workload = (context: WorkloadContext) => Promise<void>;
