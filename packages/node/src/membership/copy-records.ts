/*
 * Persistent records about nodes that were started from a copy of a data directory (a clone, a
 * backup or a reverted disk).
 * The records are in the data directory's table of known peers
 * (docs/internals/disk-format.md). Each record is a row with an id that no node can
 * have, such as "(copy of n2)". The row's `incarnation` field holds the record's text.
 */
import type { Acknowledged, NodeId } from "@quorate/wire";
import type { NodeDirectory } from "./replica.ts";

const EXCLUDED_ROW = "(excluded)";

/**
 * The last process that this node refused because it ran on a copy of a member's data directory.
 * "The member" below is the original.
 */
export interface RefusedCopy {
  readonly bootId: string;
  /** The term, vote and log position that the member had acknowledged at the time of the refusal. */
  readonly acknowledgedAtRefusal: Acknowledged;
}

export function readRefusedCopy(directory: NodeDirectory, id: NodeId): RefusedCopy | null {
  const row = directory.peerIdentity(`(copy of ${id})`);
  if (row === null) return null;
  // The cast is safe: the row's checksum shows that this program wrote it.
  const acknowledgedAtRefusal = JSON.parse(row.incarnation) as Acknowledged;
  return { bootId: row.bootId, acknowledgedAtRefusal };
}

export function writeRefusedCopy(directory: NodeDirectory, id: NodeId, copy: RefusedCopy): void {
  const row = {
    incarnation: JSON.stringify(copy.acknowledgedAtRefusal),
    bootNumber: 0,
  };
  directory.rememberPeer(`(copy of ${id})`, { ...row, bootId: copy.bootId }, () => undefined);
}

/** Why this data directory is barred from taking part in its cluster, or null if it is not. */
export function readExclusion(directory: NodeDirectory): string | null {
  return directory.peerIdentity(EXCLUDED_ROW)?.incarnation ?? null;
}

export function writeExclusion(directory: NodeDirectory, reason: string, done: () => void): void {
  directory.rememberPeer(EXCLUDED_ROW, { incarnation: reason, bootNumber: 0, bootId: "-" }, done);
}
