/* Decides whether enough members can store entries for the cluster to commit. */
import { NO_SNAPSHOT_ROOM } from "@quorate/wire";

import { cannotParticipate, statusOf } from "./node-health.ts";
import type { ClusterReport, NodeReport } from "./report-types.ts";
import { tolerableFailures, votingGroups } from "./safe-losses.ts";

type QuorumInputs = Pick<ClusterReport, "members" | "nodes" | "cuts" | "lagging">;

/**
 * Whether the node lacks disk space only for its next snapshot. It reports a full disk, but still
 * stores small entries.
 */
export function lacksOnlySnapshotSpace(node: NodeReport): boolean {
  return node.health === "disk full" && statusOf(node)?.storageShortage === NO_SNAPSHOT_ROOM;
}

/** Whether a leader could commit a small entry now, such as a delete or a compaction. */
export function hasCommitQuorum({ members, nodes, cuts, lagging }: QuorumInputs): boolean {
  const writableNodeIds = nodes
    .filter((node) => node.role !== null && !lagging.includes(node.id))
    .filter((node) => !cannotParticipate(node) || lacksOnlySnapshotSpace(node))
    .map(({ id }) => id);
  return tolerableFailures(votingGroups(members), writableNodeIds, cuts) >= 0;
}
