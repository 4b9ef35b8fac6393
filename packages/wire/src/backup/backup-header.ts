import * as t from "../protocol/codec/schema.ts";

/** Describes the state in a backup, and where it came from. */
export interface BackupHeader extends t.Of<typeof HEADER> {}
const HEADER = t.map("backup header", {
  clusterId: t.identifier,
  /** The lineage that was saved. Null if the cluster had no origin yet. */
  origin: t.nullable(t.identifier),
  /** The lineages that `origin` succeeded through restores, newest first. */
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
  /** Only nodes with a certificate can restore it. */
  requiresTls: t.laxFlag,
  /** In a survivor's copy, which may be far behind: later changes of users may be missing. */
  accessKnownUntilMs: t.optional(t.integer),
});

/** Validates a header from a file, and drops the fields of newer versions. */
export function asBackupHeader(value: unknown, field: string): BackupHeader {
  return HEADER.decode(value, field);
}
