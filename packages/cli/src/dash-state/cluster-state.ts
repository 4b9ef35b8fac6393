import type { Incarnation, NodeId } from "@quorate/wire";
import type { ClusterReport } from "../cluster/health/report-types.ts";
import type { FeedLine } from "./event-feed.ts";
import type { LocalNode } from "./local-actions.ts";
import type { NodeLink } from "./node-link.ts";
import type { RecentEntries } from "./recent-entries.ts";
import type { StoppedDisk } from "./stopped-disks.ts";
import type { Timeline } from "./timeline.ts";
import type { TrafficSample } from "./traffic.ts";

/** The first page's list of what happened. */
export interface Happenings {
  readonly lines: readonly FeedLine[];
  /** The feed's lines up to this `number` have been told or left out. */
  readonly toldNumber: number;
}

/**
 * Everything that the dashboard knows about the cluster. All times are milliseconds on one clock.
 */
export interface ClusterState {
  /** The dashboard's connections to the nodes, by address. */
  readonly links: ReadonlyMap<string, NodeLink>;
  /** The nodes whose processes were started on this machine. */
  readonly localNodes: readonly LocalNode[];
  /** What the disks of those that are down hold. */
  readonly disks: readonly StoppedDisk[];
  /** When those processes were last polled. */
  readonly localPolledAtMs: number;
  /** The time of the dashboard's last clock tick. */
  readonly lastTickAtMs: number;
  /** The lines of the event list. */
  readonly feed: readonly FeedLine[];
  /** The shorter list on the first page. */
  readonly happenings: Happenings;
  readonly samples: readonly TrafficSample[];
  readonly entries: RecentEntries;
  readonly timeline: Timeline;
  /** The health report, derived from the links and the local processes. */
  readonly report: ClusterReport;
  /** Number of voters that are still connecting. */
  readonly connectingVoters: number;
  /** When a leader was last seen; initially the dashboard's start time. */
  readonly leaderSeenMs: number;
  /**
   * When the current election began, or null if there is none. An election counts as under way
   * while a quorum of nodes replies and none of them knows a leader.
   */
  readonly electingSinceMs: number | null;
  /** The nodes that have been on a minority side at any time during the current partition. */
  readonly cutOffNodeIds: readonly NodeId[];
  /**
   * Increases whenever the dashboard discards what it knew, because the cluster may have been
   * rebuilt (deleted and created again).
   */
  readonly generation: number;
  /**
   * Each voter's incarnation (data directory id) from before a suspected rebuild. Kept until the
   * rebuild is confirmed or ruled out.
   */
  readonly votersBeforeRebuild: ReadonlyMap<NodeId, Incarnation | null> | null;
  readonly isNoLeaderReported: boolean;
  /** Whether there was a quorum at the last evaluation; null before the first. */
  readonly hadQuorum: boolean | null;
}
