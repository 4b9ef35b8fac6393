import type { NodeStatus } from "@quorate/wire";
import type { ReadOutcome } from "../driver/driver-outcomes.ts";
import type { AccessState } from "../kv/access/access-state.ts";

/** What metrics and probes read from a node that has loaded its data. */
export interface MonitoredNode {
  readonly status: () => NodeStatus;
  readonly readIndex: (done: (outcome: ReadOutcome) => void) => void;
  readonly proposals: { readonly size: number; readonly failedCount: number };
  readonly access: () => AccessState;
  /** The last round-trip time to each connected peer. Cheaper than a status. */
  readonly roundTripsMs: () => ReadonlyMap<string, number>;
}

/**
 * A node's lifecycle phase. In `waiting`, it has no data and waits for `quorate init` or to be
 * admitted to a cluster. In `loading`, it is reading its data directory.
 */
export type NodePhase =
  | { readonly kind: "waiting" | "loading" }
  | { readonly kind: "serving" | "stopping"; readonly node: MonitoredNode };
