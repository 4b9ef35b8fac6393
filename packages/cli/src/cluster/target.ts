import type { LocalCluster } from "../local-cluster/local-cluster.ts";

/** The nodes that a command talks to, and where their addresses came from. */
export interface Target {
  readonly endpoints: readonly string[];
  /**
   * Where the endpoints came from, for error messages: `from --endpoints`, `the local cluster
   * "demo"`, …
   */
  readonly endpointsSource: string;
  /** Null if the endpoints do not come from a local cluster. */
  readonly cluster: LocalCluster | null;
  /**
   * The path of the cluster key, if it is known: from `--config`, `--credentials cluster.key` or a
   * secure local cluster.
   */
  readonly clusterKeyPath?: string;
  /** The cluster's id, if `--config`, the credentials or the local cluster give it. */
  readonly clusterId?: string;
  /**
   * Where the credentials came from, for error messages: `from --credentials`, … Absent without
   * credentials.
   */
  readonly credentialsSource?: string;
  /** The hosts in the `initial-cluster` setting of the `--config` file, sorted by name. */
  readonly members?: readonly ConfiguredMember[];
  /**
   * Whether the `--config` file enables `auto-join`, with which each of `members` joins the cluster
   * by itself.
   */
  readonly isAutoJoin?: boolean;
}

/** A host in a daemon's configuration. */
export interface ConfiguredMember {
  /**
   * The host's name, such as `n1`. It is also the node's id, except that a node that joined
   * automatically appends a suffix, as in `n1.3fa9c2` (see `nameOfMember`).
   */
  readonly name: string;
  readonly address: string;
}
