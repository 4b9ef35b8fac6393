import type { Epoch } from "./history-update.ts";
import type { ClusterId, Incarnation, LogIndex, NodeId, OriginId } from "./ids.ts";
import type { Founder } from "./log-entry.ts";

/** The version of the protocol that this code speaks (docs/reference/protocol.md). */
export const PROTOCOL_VERSION = 1;

/**
 * Among the capabilities of a node that reads the origin in a configuration, and says in its hello
 * which one its log has.
 */
export const ORIGIN_CAPABILITY = "origin";

/**
 * Among the capabilities of a node that knows ranges, transactions, watches, leases and compaction:
 * their requests, and the commands that they put into the log.
 */
export const STORE_CAPABILITY = "etcd-store";

/** Among the capabilities of a node that knows AimFault, ReadLog, ReadTrace and Measure. */
export const LAB_CAPABILITY = "lab";

/**
 * Among the capabilities of a client that expects writes that came together to share an entry of the log:
 * to all others the index of each write is its own.
 */
export const SHARED_ENTRIES_CAPABILITY = "shared-entries";

/**
 * Among the capabilities of a node that knows level 3 of the store (epochs and random session ids), and
 * of a client that wants to be sent epochs.
 */
export const HISTORY_CAPABILITY = "history";

/** Who opens a connection: a server of the same cluster, or a client or dashboard. */
export type ConnectionRole = "peer" | "client";

/** The first frame each way. */
export interface Hello {
  readonly type: "Hello";
  readonly protocolVersion: number;
  /** Null: a client that takes whichever cluster answers. */
  readonly clusterId: ClusterId | null;
  /** The sender: a node's id, or a client's free name of 1 to 64 characters. */
  readonly from: string;
  /** The node that the sender means to talk to, or null: whoever answers. */
  readonly to: NodeId | null;
  readonly role: ConnectionRole;
  /** Of the sender's data directory; null from a client. */
  readonly incarnation: Incarnation | null;
  /** New with each start of the sender's process: the same alphabet as {@link NodeId}. */
  readonly bootId: string;
  /** Where a node wants to be reached (`host:port`), so that peers learn new addresses; null
   *  from a client. */
  readonly advertiseAddress: string | null;
  readonly softwareVersion: string;
  /** Names of what the sender can do beyond this version; at most 16 of 1 to 64 characters. */
  readonly capabilities: readonly string[];
  /**
   * Starts of the sender's data directory so far, this one included: a smaller one than before is
   * that of a restored or copied directory. Null from a client.
   */
  readonly bootNumber: number | null;
  /**
   * Index of the newest configuration in the sender's log, committed or not: a node that is behind
   * lets in a member that it does not know yet. Null from a client.
   */
  readonly configurationIndex: LogIndex | null;
  /**
   * Of the history that a node's log is of, once that is committed. Absent: it knows of none, or the
   * sender is a client.
   */
  readonly origin?: OriginId;
  /** A node's log has no entries, and no snapshot stands for any. Absent: it has, or cannot tell. */
  readonly isEmpty?: boolean;
  /**
   * Whom a node knows by their data directories, itself too, while its cluster begins; sorted by id.
   * Absent: it does not begin, or the sender is a client.
   */
  readonly acquaintances?: readonly Founder[];
  /**
   * The newest epochs that a node has applied, the oldest first. Only sent to a client with
   * {@link HISTORY_CAPABILITY}. Absent: none.
   */
  readonly epochs?: readonly Epoch[];
}

export const HELLO_REFUSAL_CODES = [
  "protocolVersion",
  "wrongCluster",
  "wrongNode",
  "notMember",
  "retired",
  "wrongIncarnation",
  "tooManyConnections",
  "helloExpected",
  "otherHistory",
] as const;
export type HelloRefusalCode = (typeof HELLO_REFUSAL_CODES)[number];

/** Sent instead of a {@link Hello}; the connection closes after it. */
export interface HelloRefused {
  readonly type: "HelloRefused";
  readonly code: HelloRefusalCode;
  /** What is wrong. */
  readonly message: string;
  /** What repairs it: a command or a setting. */
  readonly remedy: string;
}
