import type { Epoch } from "./history-update.ts";
import type { ClusterId, Incarnation, LogIndex, NodeId, OriginId, Term } from "./ids.ts";
import type { Founder } from "./log-entry.ts";

/** The version of the protocol that this code speaks (docs/reference/protocol.md). */
export const PROTOCOL_VERSION = 1;

/**
 * Capability of a node that understands the origin in a configuration, and reports its own in its
 * hello.
 */
export const ORIGIN_CAPABILITY = "origin";

/**
 * Capability of a node that supports ranges, transactions, watches, leases and compaction: both the
 * requests and their log commands.
 */
export const STORE_CAPABILITY = "etcd-store";

/** Capability of a node that supports AimFault, ReadLog, ReadTrace and Measure. */
export const LAB_CAPABILITY = "lab";

/**
 * Capability of a client that allows its writes to be batched into a shared log entry. For all
 * other clients, each write gets its own index.
 */
export const SHARED_ENTRIES_CAPABILITY = "shared-entries";

/** Capability of a client that accepts one WatchEvents for several of its watches (`alsoFor`). */
export const SHARED_EVENTS_CAPABILITY = "shared-events";

/**
 * Capability of a node that supports store level 3 (epochs and random session ids), and of a client
 * that wants to receive epochs.
 */
export const HISTORY_CAPABILITY = "history";

/** Capability of a node that supports store level 4: transactions that share a log entry. */
export const BATCHES_CAPABILITY = "batches";

/** Capability of a node that supports store level 6: values above 1 MiB, and what etcd's API needs. */
export const LARGE_VALUES_CAPABILITY = "large-values";

/**
 * Capability of a node that supports store level 7 (deletes of any size, and long transactions), and
 * of a client that can decode the reply to a long transaction.
 */
export const LARGE_REVISIONS_CAPABILITY = "large-revisions";

/** Capability of a node that forwards requests: it supports EnableForwarding, and `member` in Status. */
export const FORWARDING_CAPABILITY = "forwarding";

/** Capability of a node that has a certificate, and so accepts TLS. */
export const TLS_CAPABILITY = "tls";

/** The side that opens a connection: a node of the same cluster, or a client. */
export type ConnectionRole = "peer" | "client";

/** A node's term, its vote in that term, and the end of its log. */
export interface Standing {
  readonly term: Term;
  readonly votedFor: NodeId | null;
  readonly lastIndex: LogIndex;
}

/** What a node has told a peer is on its disk. `votedFor` is null if the peer does not know it. */
export interface Acknowledged extends Standing {
  /** The last committed entry that it has acknowledged, in any term. */
  readonly commitIndex: LogIndex;
}

/** The first frame in each direction. */
export interface Hello {
  readonly type: "Hello";
  readonly protocolVersion: number;
  /** Null from a client that accepts any cluster. */
  readonly clusterId: ClusterId | null;
  /** The sender: a node's id, or any client name of 1 to 64 characters. */
  readonly from: string;
  /** The intended node, or null for any. */
  readonly to: NodeId | null;
  readonly role: ConnectionRole;
  /** The incarnation of the sender's data directory. Null from a client. */
  readonly incarnation: Incarnation | null;
  /** New with each start of the sender's process. Same alphabet as {@link NodeId}. */
  readonly bootId: string;
  /**
   * The node's advertised `host:port`, from which peers learn new addresses. Null from a client.
   */
  readonly advertiseAddress: string | null;
  readonly softwareVersion: string;
  /** Optional features that the sender supports: at most 16 names of 1 to 64 characters. */
  readonly capabilities: readonly string[];
  /**
   * Number of starts on the sender's data directory, including this one. A decrease reveals a
   * restored or copied directory. Null from a client.
   */
  readonly bootNumber: number | null;
  /**
   * Index of the latest configuration in the sender's log, committed or not. It lets a node that is
   * behind admit a member that it does not know yet. Null from a client.
   */
  readonly configurationIndex: LogIndex | null;
  /**
   * The origin of the node's lineage, once it is committed. Absent if the node knows of none, and
   * from a client.
   */
  readonly origin?: OriginId;
  /**
   * The node has no log entries and no snapshot. Absent if it has some, or does not report this.
   */
  readonly isEmpty?: boolean;
  /**
   * While a cluster is forming: the nodes whose incarnations the sender knows, including itself,
   * sorted by id. Absent at other times, and from a client.
   */
  readonly acquaintances?: readonly Founder[];
  /**
   * The latest epochs that the node has applied, oldest first. Sent only to a peer, or to
   * a client with {@link HISTORY_CAPABILITY}. Absent means none.
   */
  readonly epochs?: readonly Epoch[];
  /** The lineages that the node's own has replaced, newest first. Absent means none. */
  readonly replaces?: readonly OriginId[];
  /** From a node that dials a peer: the URL at which it serves etcd's API. Absent if it does not. */
  readonly etcdUrl?: string;
  /** From a node that dials a peer: its own state. */
  readonly standing?: Standing;
  /** In the reply to a peer: what that peer has acknowledged to this node. */
  readonly acknowledged?: Acknowledged;
  /** Between peers: the revision of the sender's store, in the last of its `epochs`. */
  readonly revision?: number;
  /** Between peers: the sender leads, or follows a leader. Absent means false. */
  readonly hasLeader?: boolean;
  /**
   * Between peers: the highest store level that the sender supports. If it is absent, the capabilities
   * show it. Levels above 7 have no capability.
   */
  readonly newestLevel?: number;
  /** Between peers: only an operator may raise the store to this level. Absent means none. */
  readonly heldLevel?: number;
  /** Only 0.3.0 sends and uses it: the memory that a peer has for keys and their history. */
  readonly versionsMaxBytes?: number;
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
  "certificate",
] as const;
export type HelloRefusalCode = (typeof HELLO_REFUSAL_CODES)[number];

/** Sent instead of a {@link Hello}; the connection closes after it. */
export interface HelloRefused {
  readonly type: "HelloRefused";
  readonly code: HelloRefusalCode;
  /** What is wrong. */
  readonly message: string;
  /** A command or setting that fixes it. */
  readonly remedy: string;
  /** To a peer of the same cluster id: the refusing node's {@link Hello.replaces}. */
  readonly replaces?: readonly OriginId[];
  /**
   * With `wrongIncarnation`, the peer runs on a copy of a member's data directory, and must never take
   * part again. With `wrongNode`, the refusing node does.
   */
  readonly isCopy?: true;
  /** With `protocolVersion`: the node accepts only TLS connections. */
  readonly needsTls?: true;
}
