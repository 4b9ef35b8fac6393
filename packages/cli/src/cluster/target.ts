import type { LocalCluster } from "../local-cluster/local-cluster.ts";

/** The nodes that a command talks to, and where their addresses came from. */
export interface Target {
  readonly endpoints: readonly string[];
  /**
   * Where the endpoints came from, for error messages: `from --endpoints`, `the local cluster
   * "demo"`, …
   */
  readonly rule: string;
  /** Null if the endpoints do not come from a local cluster. */
  readonly cluster: LocalCluster | null;
  /**
   * The path of the cluster key, if it is known: from `--config`, `--credentials cluster.key` or a
   * secure local cluster.
   */
  readonly clusterKey?: string;
  /** The cluster's id, if `--config`, the credentials or the local cluster give it. */
  readonly clusterId?: string;
  /**
   * Where the credentials came from, for error messages: `from --credentials`, … Absent without
   * credentials.
   */
  readonly credentialsSource?: string;
  /** The `initial-cluster` of `--config`, sorted by name. */
  readonly members?: readonly ConfiguredMember[];
  /** Whether the nodes of `--config` have `auto-join`, so that each of `members` joins by itself. */
  readonly isAutoJoin?: boolean;
}

/** A host in a daemon's configuration. */
export interface ConfiguredMember {
  /**
   * The host's name. It is also the node's id, unless the node joined automatically: see
   * `nameOfMember`.
   */
  readonly name: string;
  readonly address: string;
}
