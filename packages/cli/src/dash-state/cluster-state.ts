import type { Incarnation, NodeId } from "@quorate/wire";
import type { ClusterReport } from "../cluster/health/report-types.ts";
import type { FeedLine } from "./event-feed.ts";
import type { LocalNode } from "./local-actions.ts";
import type { NodeLink } from "./node-link.ts";
import type { RecentEntries } from "./recent-entries.ts";
import type { Timeline } from "./timeline.ts";
import type { TrafficSample } from "./traffic.ts";

/**
 * Everything that the dashboard knows about the cluster. All times are milliseconds on one clock.
 */
export interface ClusterState {
  readonly links: ReadonlyMap<string, NodeLink>;
  readonly local: readonly LocalNode[];
  readonly localAtMs: number;
  /** When the clock last advanced. */
  readonly clockMs: number;
  readonly feed: readonly FeedLine[];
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
   * The time since which a quorum of nodes has been replying without any of them knowing a leader;
   * null otherwise.
   */
  readonly electingSinceMs: number | null;
  /** The nodes that the current partition has left without a majority at any time. */
  readonly cutOff: readonly NodeId[];
  /**
   * Increases whenever the dashboard discards what it knew, because the cluster may have been
   * rebuilt (deleted and created again).
   */
  readonly generation: number;
  /**
   * Each voter's incarnation (data directory id) from before a suspected rebuild. Kept until the
   * rebuild is confirmed or ruled out.
   */
  readonly formerVoters: ReadonlyMap<NodeId, Incarnation | null> | null;
  readonly isNoLeaderReported: boolean;
  /** Whether there was a quorum at the last evaluation; null before the first. */
  readonly hadQuorum: boolean | null;
}
