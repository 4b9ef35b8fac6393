import {
  asArray,
  asBoolean,
  asIdentifier,
  asIdentifierOrNull,
  asInteger,
} from "../protocol/codec/checks.ts";
import type { Shape } from "../protocol/codec/shape.ts";
import { asShape } from "../protocol/codec/shape.ts";
import type { ClusterId, LogIndex, NodeId, OriginId, Term } from "../protocol/ids.ts";

/** Describes the state in a backup, and where it came from. */
export interface BackupHeader {
  readonly clusterId: ClusterId;
  /** The lineage that was saved. Null if the cluster had no origin yet. */
  readonly origin: OriginId | null;
  /** The lineages that `origin` succeeded through restores, newest first. */
  readonly replaces: readonly OriginId[];
  /** The node whose state was saved. */
  readonly node: NodeId;
  /** The last log entry that the state includes. */
  readonly index: LogIndex;
  readonly term: Term;
  readonly revision: number;
  /** The node's wall clock when the state was captured, in ms since 1970. */
  readonly timeMs: number;
  /** The store's hash, as in a node's status. It does not cover an application's state. */
  readonly stateHash: string;
  readonly keys: number;
  readonly leases: number;
  readonly users: number;
  /** Whether the content includes the state of an embedding application. */
  readonly hasApplication: boolean;
  /** The format version of the content, which is a snapshot of the store. */
  readonly contentVersion: number;
  /** Taken without a read barrier, so writes that were acknowledged earlier may be missing. */
  readonly isStale: boolean;
  /** Only nodes with a certificate can restore it. */
  readonly requiresTls?: true;
  /** In a survivor's copy, which may be far behind: later changes of users may be missing. */
  readonly accessKnownUntilMs?: number;
}

const HEADER: Shape<Omit<BackupHeader, "requiresTls" | "accessKnownUntilMs">> = {
  clusterId: asIdentifier,
  origin: asIdentifierOrNull,
  replaces: (value, field) => asArray(value, field, asIdentifier),
  node: asIdentifier,
  index: asInteger,
  term: asInteger,
  revision: asInteger,
  timeMs: asInteger,
  stateHash: asIdentifier,
  keys: asInteger,
  leases: asInteger,
  users: asInteger,
  hasApplication: asBoolean,
  contentVersion: asInteger,
  isStale: asBoolean,
};

/** Validates a header from a file, and drops the fields of newer versions. */
export function asBackupHeader(value: unknown, field: string): BackupHeader {
  const header = asShape(value, field, HEADER);
  const { requiresTls, accessKnownUntilMs: untilMs } = value as BackupHeader;
  return {
    ...header,
    ...(requiresTls === true ? { requiresTls } : {}),
    ...(untilMs === undefined
      ? {}
      : { accessKnownUntilMs: asInteger(untilMs, `${field}.accessKnownUntilMs`) }),
  };
}
