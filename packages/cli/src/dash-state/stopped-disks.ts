/* What the dashboard has read from the disks of local nodes that are down. */
import type { DiskReading } from "@quorate/node/playback";
import type { NodeId } from "@quorate/wire";
import type { LocalNode } from "./local-actions.ts";

export interface StoppedDisk {
  readonly nodeId: NodeId;
  /** The {@link stopOf} the node when the reading began. */
  readonly stop: string;
  readonly reading: DiskReading;
}

/**
 * Identifies the time for which a node has been down, during which its disk does not change. Null
 * while it runs.
 */
export function stopOf({ state, clusterId, id, run, dataLost }: LocalNode): string | null {
  return state === "stopped" ? [clusterId, id, run?.pid, run?.bootId, dataLost].join() : null;
}

/** The readings of nodes that have not run since. */
export function currentDisks(
  disks: readonly StoppedDisk[],
  nodes: readonly LocalNode[],
): readonly StoppedDisk[] {
  return disks.filter(({ stop }) => nodes.some((node) => stopOf(node) === stop));
}

export function readingOf(disks: readonly StoppedDisk[], id: NodeId): DiskReading | null {
  return disks.find(({ nodeId }) => nodeId === id)?.reading ?? null;
}
