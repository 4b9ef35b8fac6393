import type { ClusterId, EntryId, Incarnation, LogIndex, NodeId } from "@quorate/wire";

import type { HardState, OutlineImage, SnapshotPoint, SnapshotSwitch } from "../../raft/index.ts";
import type { Shortage } from "../failures/shortage.ts";
import type { StorageErrorRecord } from "../failures/storage-error.ts";

/** The cluster and node that a directory belongs to, as assigned at bootstrap. */
export interface DirectoryIdentity {
  /**
   * The version of the directory format. It starts at 2. {@link SqliteStorage.requireStoreLevel}
   * raises it, so that older releases refuse to open data that they do not understand.
   */
  readonly formatVersion: number;
  readonly clusterId: ClusterId;
  readonly nodeId: NodeId;
  /** Distinguishes this directory from any other ever created for this node (Diss. §3.8). */
  readonly incarnation: Incarnation;
  /** Wall-clock time of the bootstrap, in ISO 8601. Informational only. */
  readonly createdAt: string;
  /**
   * How many times the directory has been opened, including this time. The storage thread syncs the
   * new count to disk before it reports the directory as opened.
   */
  readonly bootNumber: number;
}

/** The identity that a peer presented in the last handshake that this node accepted from it. */
export interface PeerIdentity {
  readonly incarnation: Incarnation;
  /**
   * How many times the peer has opened its directory. It only increases within an incarnation, so a
   * lower number means that the peer started from a copy or a backup (Diss. §3.8).
   */
  readonly bootNumber: number;
  /** A random id that is new with each start of the peer's process. */
  readonly bootId: string;
}

/** The cluster and node that a directory must belong to. An omitted field matches anything. */
export interface ExpectedIdentity {
  readonly clusterId?: ClusterId;
  readonly nodeId?: NodeId;
}

export interface StorageThreadOptions {
  readonly databasePath: string;
  readonly expect: ExpectedIdentity;
  /** Maximum size of the database file, or null for no limit. */
  readonly sizeMaxBytes: number | null;
  /** Whether to check periodically that the files are still in place. Default: false. */
  readonly watchesFiles?: boolean;
}

/**
 * A request to the storage thread. Each write has a `ticket`: a sequence number (1, 2, 3, …),
 * counted across all kinds of writes. The thread uses the ticket to report that the write is
 * durable.
 */
export type StorageRequest =
  | {
      readonly kind: "persist";
      readonly ticket: number;
      readonly hardState: HardState | null;
      /** The entries in the format of `encodeEntries`, or null if there are none. */
      readonly records: Uint8Array | null;
      /** A snapshot that replaces the start of the log before `records` are stored, or null. */
      readonly snapshot: SnapshotSwitch | null;
      /** Whether to clear the stored `voteFloor`; see {@link DirectoryContents}. */
      readonly clearsVoteFloor: boolean;
    }
  | {
      readonly kind: "persistAddress";
      readonly ticket: number;
      readonly nodeId: NodeId;
      readonly address: string;
    }
  | {
      readonly kind: "rememberPeer";
      readonly ticket: number;
      readonly nodeId: NodeId;
      readonly peer: PeerIdentity;
    }
  | { readonly kind: "raiseFormat"; readonly formatVersion: number; readonly ticket: number }
  /** Each read is answered by one `read` or `readFailed` report, in order. */
  | { readonly kind: "read"; readonly fromIndex: LogIndex; readonly toIndex: LogIndex }
  | { readonly kind: "limitSize"; readonly sizeMaxBytes: number }
  /** Return the unused pages to the file system, without waiting for an idle moment. */
  | { readonly kind: "shrink" }
  | { readonly kind: "close" };

export type StorageRead = Extract<StorageRequest, { readonly kind: "read" }>;

export type StorageWrite = Extract<StorageRequest, { readonly ticket: number }>;

/**
 * What the storage thread read when it opened the data directory. The log entries are not included.
 */
export interface DirectoryContents {
  readonly identity: DirectoryIdentity;
  readonly addresses: readonly (readonly [NodeId, string])[];
  readonly peers: readonly (readonly [NodeId, PeerIdentity])[];
  readonly hardState: HardState;
  readonly snapshot: SnapshotPoint;
  /** The index and term of the entry that precedes the first one in the log. */
  readonly beforeFirst: EntryId;
  /**
   * Normally null. If a damaged log was truncated, the node may have lost entries that it had
   * acknowledged. This field then holds the highest index and term that a lost entry could have
   * had. The node votes only for candidates whose logs are at least that up to date.
   */
  readonly voteFloor: EntryId | null;
  /** Describes the damage that was found and truncated at startup, or null if there was none. */
  readonly warning: string | null;
}

/** What a starting node keeps of its log. */
export interface ScannedLog {
  /** The newest entries, in chunks in the format of `encodeEntries`. */
  readonly tail: readonly Uint8Array[];
  /** Null if `tail` is the whole log. */
  readonly outline: OutlineImage | null;
}

/** A file was deleted, replaced or overwritten while it was open. */
export interface FileLoss {
  /** Describes what happened to the file. */
  readonly description: string;
  /**
   * Whether it is safe to close the database. False if the file was overwritten in place: on close,
   * SQLite would write the old database's pages into the file, and corrupt its new contents.
   */
  readonly mayCloseDatabase: boolean;
}

/** A report from the storage thread. */
export type StorageReport =
  /**
   * Names the snapshot that precedes the log. Sent first, so that the snapshot file
   * can be verified while the log is still being read.
   */
  | { readonly kind: "snapshotFound"; readonly point: SnapshotPoint }
  /** This many more bytes of the log have been verified. */
  | { readonly kind: "verified"; readonly bytes: number }
  | {
      readonly kind: "opened";
      readonly contents: DirectoryContents;
      readonly log: ScannedLog;
      readonly sizeBytes: number;
    }
  /** Verified entries, in the format of `encodeEntries`. */
  | { readonly kind: "read"; readonly records: Uint8Array }
  | { readonly kind: "readFailed"; readonly error: StorageErrorRecord }
  | { readonly kind: "refused"; readonly error: StorageErrorRecord }
  /** Every write up to and including this ticket is durable. */
  | { readonly kind: "durable"; readonly ticket: number }
  /** The size of the files has changed. */
  | { readonly kind: "size"; readonly sizeBytes: number }
  /** Out of disk space. Pending writes are kept and retried. */
  | { readonly kind: "full"; readonly shortage: Shortage | null }
  /** Disk space is available again, and no write is pending. */
  | { readonly kind: "spaceAvailable" }
  /** A database file was deleted, replaced or overwritten. No further write becomes durable. */
  | { readonly kind: "lost"; readonly what: string }
  /** A write or sync failed. This is the thread's last report. */
  | { readonly kind: "failed"; readonly error: StorageErrorRecord }
  | { readonly kind: "closed" };
