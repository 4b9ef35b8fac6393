import type { ClusterMoment, RewindBuffer } from "../../dash-state/moments.ts";
import type { EpisodeSource } from "../../playback/episode.ts";
import type { LiveTraces } from "../live/live-traces.ts";
import type { Caption } from "../story/caption.ts";
import type { TaskOptions } from "../controls/task-runner.ts";

/**
 * A recording of a cluster's activity, loaded so that the user can step through it in the
 * dashboard.
 */
export interface Replay {
  readonly clusterName: string;
  readonly rewindBuffer: RewindBuffer;
  readonly episodes: EpisodeSource;
  /** The moment at which the replay opens. */
  readonly initialMoment: ClusterMoment;
  /** A warning that says which part of the recording was loaded, or null if all of it was. */
  readonly warning: string | null;
}

export type ExitReason = "quit" | "tour";

export interface DashboardOptions extends TaskOptions {
  readonly clusterName: string;
  /** Rewrites the `quorate` commands in a text so that they can be pasted into the user's shell. */
  readonly rewriteHint: (text: string) => string;
  readonly readOnly: boolean;
  /** Whether keyboard input is available. */
  readonly hasKeyboard: boolean;
  readonly nowMs: () => number;
  /** Called when the user quits or starts the tour. */
  readonly onQuit: (reason: ExitReason) => void;
  /** A recording to show instead of a live cluster. */
  readonly replay?: Replay;
  /** Provides the episodes: past elections and writes that the user can replay in slow motion. */
  readonly episodes?: EpisodeSource;
  /**
   * Explanatory text shown above the nodes. Set when the guided tour or a scripted scenario opens
   * the dashboard, to let the user explore the cluster that it has set up.
   */
  readonly caption?: Caption;
  readonly traces?: Pick<LiveTraces, "frameFor">;
  /** Initial text of the status line. */
  readonly initialStatusText?: string;
}
