import * as t from "../protocol/codec/schema.ts";

/** Describes the state in a backup, and where it came from. */
export interface BackupHeader extends t.Of<typeof HEADER> {}
const HEADER = t.map("backup header", {
  clusterId: t.identifier,
  /**
   * The id of the cluster's history. Each init, restore or recovery creates a new origin. Null if
   * the cluster had none yet.
   */
  origin: t.nullable(t.identifier),
  /** The origins of the earlier clusters that this one replaced through restores, newest first. */
  replaces: t.list(t.identifier),
  /** The node whose state was saved. */
  node: t.identifier,
  /** The last log entry that the state includes. */
  index: t.integer,
  term: t.integer,
  revision: t.integer,
  /** The node's wall clock when the state was captured, in ms since 1970. */
  timeMs: t.integer,
  /** The store's hash, as in a node's status. It does not cover an application's state. */
  stateHash: t.identifier,
  keys: t.integer,
  leases: t.integer,
  users: t.integer,
  /** Whether the content includes the state of an embedding application. */
  hasApplication: t.boolean,
  /** The format version of the content, which is a snapshot of the store. */
  contentVersion: t.integer,
  /** Taken without a read barrier, so writes that were acknowledged earlier may be missing. */
  isStale: t.boolean,
  /** If set, only nodes with a TLS certificate can restore this backup. */
  requiresTls: t.lenientFlag,
  /**
   * Users and permissions are known to be current only up to this time. Set when the backup is
   * taken from a surviving node during recovery from quorum loss, because that node may be far
   * behind.
   */
  accessKnownUntilMs: t.optional(t.integer),
});

/** Validates a header from a file, and drops the fields of newer versions. */
export function asBackupHeader(value: unknown, field: string): BackupHeader {
  return HEADER.decode(value, field);
}
