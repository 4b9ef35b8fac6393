import type { Episode } from "../playback/episode.ts";
import type { DashboardOptions } from "./controller/dashboard-options.ts";
import type { LocalActions } from "../dash-state/local-actions.ts";

/** How the dashboard is displayed and what it may do. */
export interface DashOptions extends Pick<
  DashboardOptions,
  "runCommand" | "replay" | "caption" | "initialStatusText"
> {
  /** `host:port` of at least one node. The others are discovered from the member list. */
  readonly endpoints: readonly string[];
  /** The cluster's display name, such as "demo". */
  readonly clusterName: string;
  /**
   * Actions on the node processes of this machine, such as kill and start. Null if none of the
   * cluster's nodes is on this machine.
   */
  readonly localActions: LocalActions | null;
  /** Rewrites the `quorate` commands in a text so that they can be pasted into the user's shell. */
  readonly rewriteHint: (text: string) => string;
  /** Print one frame and exit. */
  readonly once: boolean;
  /** With `once`: receives the frame as an SVG, and nothing is printed. */
  readonly savePicture?: (svg: string) => void;
  /** With `once`: receives progress messages during slow steps. */
  readonly onProgress?: (text: string) => void;
  /** With `savePicture` and `replay`: the picture is an animation of the last election. */
  readonly animate?: boolean;
  /** With `once`: print the steps of the last election or write instead of a frame. */
  readonly explain?: Episode["kind"];
  /** Enable clicks and the scroll wheel. Default: false. */
  readonly mouse?: boolean;
  /** Print lines of text instead of drawing a screen. */
  readonly plain: boolean;
  /** Only ASCII characters. */
  readonly ascii: boolean;
  readonly noColor: boolean;
  /** Frames per second, 1 to 30. */
  readonly fps: number;
  /** Disable all keyboard shortcuts that change the cluster. */
  readonly readOnly: boolean;
  readonly stdin: NodeJS.ReadStream;
  readonly stdout: NodeJS.WriteStream;
  readonly stderr: NodeJS.WriteStream;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Called with the number of each frame while it is drawn. If it throws, the dashboard exits. */
  readonly onFrame?: (frame: number) => void;
}
