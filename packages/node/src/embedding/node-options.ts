import type { Credentials } from "@quorate/client/lib";
import type { AnyApplication } from "../ports/application.ts";

export interface NodeOptions {
  /** Name of this node. Names cannot be reused within a cluster. */
  readonly id: string;
  /**
   * Names and addresses (`host:port`) of the members, including this node. For a new cluster, list
   * all initial members. To join an existing cluster, list this node and at least one member. After
   * the first start, membership comes from the node's data and this list only supplies addresses.
   */
  readonly members: Readonly<Record<string, string>>;
  /** Directory for the node's log and snapshots. The first start creates it. */
  readonly dataDirectory: string;
  /** Name of the cluster, the same on all members. Default: `quorate`. */
  readonly clusterId?: string;
  /**
   * Creates the data directory of an initial member of a new cluster. Pass it only for the first
   * start: it is refused on existing data. Default: false, so a node without data does not start.
   */
  readonly bootstrap?: boolean;
  /**
   * If true and the data directory is empty, this node waits to be added to an existing cluster.
   * Default: false.
   */
  readonly join?: boolean;
  /**
   * A backup from which to create the cluster, if the members have no data. Give it to at least one
   * member, and start the others with the setting `auto-join`. Once the restore has finished,
   * the option is refused, as `bootstrap` is.
   */
  readonly restoreFrom?: string;
  /** Your own state machine, which all members run alongside the key-value store. */
  readonly application?: AnyApplication;
  /**
   * Serves `/metrics`, `/livez` and `/readyz` at this `host:port`, or at this port of the node's own
   * host. Port 0 picks a free one. Default: the setting `http-listen`, or no HTTP.
   */
  readonly httpListen?: string | number;
  /**
   * Serves etcd's API at this `host:port`, or at this port of the node's own host. Port 0 picks a
   * free one. Default: the setting `etcd-listen`, or no such API.
   */
  readonly etcdListen?: string | number;
  /**
   * Any other setting of the daemon, as in docs/reference/configuration.md: `{
   * "election-timeout-ms": 600 }`.
   */
  readonly settings?: Readonly<Record<string, unknown>>;
  /**
   * The credentials of the node's built-in client, or the path of their file. By default the client
   * uses the key from the setting `cluster-key`, and so acts as the admin. If you use your own CA
   * instead, the client has no credentials by default.
   */
  readonly credentials?: string | Credentials;
  /**
   * Called once when the node has stopped serving by itself: its application failed, it hit a bug,
   * or the other members report that it has lost its data, or that a restore has replaced it.
   * Default: the error is thrown as an uncaught exception, except that lost or replaced data is a
   * process warning.
   */
  readonly onFailure?: (error: Error) => void;
}
