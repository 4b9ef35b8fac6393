/*
 * Persistent records about nodes that were started from a copy of a data directory (a clone, a
 * backup or a reverted disk). The records are rows in the table of peers, under ids that no node
 * can have, so that earlier releases still open the directory (docs/internals/disk-format.md).
 */
import type { Acknowledged, NodeId } from "@quorate/wire";
import type { NodeDirectory } from "./replica.ts";

const EXCLUDED_ROW = "(excluded)";

/** The last process that this node refused for running on a copy of a member's data directory. */
export interface RefusedCopy {
  readonly bootId: string;
  /** The term, vote and log position that the member had acknowledged at the time of the refusal. */
  readonly acknowledged: Acknowledged;
  /**
   * The member's recorded boot number at the time of the refusal. Until a later boot is recorded,
   * each hello from the member must report its term and log position. 0 if the original member was
   * seen to run a release too old to report them.
   */
  readonly bootNumber: number;
}

export function readRefusedCopy(directory: NodeDirectory, id: NodeId): RefusedCopy | null {
  const row = directory.peerIdentity(`(copy of ${id})`);
  if (row === null) return null;
  // The cast is safe: the row's checksum shows that this program wrote it.
  const acknowledged = JSON.parse(row.incarnation) as Acknowledged;
  return { bootId: row.bootId, bootNumber: row.bootNumber, acknowledged };
}

export function writeRefusedCopy(directory: NodeDirectory, id: NodeId, copy: RefusedCopy): void {
  const row = { incarnation: JSON.stringify(copy.acknowledged), bootNumber: copy.bootNumber };
  directory.rememberPeer(`(copy of ${id})`, { ...row, bootId: copy.bootId }, () => undefined);
}

/** Why this data directory is barred from taking part in its cluster, or null if it is not. */
export function readExclusion(directory: NodeDirectory): string | null {
  return directory.peerIdentity(EXCLUDED_ROW)?.incarnation ?? null;
}

export function writeExclusion(directory: NodeDirectory, reason: string, done: () => void): void {
  directory.rememberPeer(EXCLUDED_ROW, { incarnation: reason, bootNumber: 0, bootId: "-" }, done);
}
