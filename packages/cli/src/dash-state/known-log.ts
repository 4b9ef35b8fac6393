import type { DiskReading, DiskState } from "@quorate/node/playback";
import type { NodeStatus } from "@quorate/wire";
import { reportedTermAt } from "../cluster/health/node-health.ts";

/** What a node's status and its disk both tell. */
export type KnownLog = Omit<DiskState, "entries" | "damage">;

interface Sources {
  readonly status: NodeStatus | null;
  readonly disk: DiskReading | null;
}

/** The state on a dead node's disk, if it could be read. */
export function diskStateOf({ disk }: Pick<Sources, "disk">): DiskState | null {
  return disk !== null && "state" in disk ? disk.state : null;
}

/** A node's term, vote and log: from its disk if that was read, and otherwise from its last status. */
export function knownLogOf(sources: Sources): KnownLog | null {
  const { status } = sources;
  const disk = diskStateOf(sources);
  if (disk === null) return status;
  // The saved commit index trails the one that the node knew.
  const reportedCommitIndex = Math.min(status?.commitIndex ?? 0, disk.lastLogIndex);
  const isSameEntry =
    status !== null &&
    reportedTermAt(status, reportedCommitIndex) === reportedTermAt(disk, reportedCommitIndex);
  return {
    ...disk,
    commitIndex: Math.max(disk.commitIndex, isSameEntry ? reportedCommitIndex : 0),
  };
}
