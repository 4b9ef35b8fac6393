import type { EventSeverity, NodeId } from "@quorate/wire";
import type { ClusterState } from "../../dash-state/cluster-state.ts";
import type { ClusterMoment } from "../../dash-state/moments.ts";
import type { Mode } from "./keymap.ts";
import type { Playback } from "./playback.ts";

/** An action on a local node's process, requested by a keyboard shortcut. */
export interface Fault {
  readonly kind: "kill" | "start" | "restart" | "pause" | "resume";
  readonly nodeId: NodeId;
}

/**
 * What a key can trigger: a fault, a forced election timeout, a `quorate` command with the
 * arguments `commandArgs`, or the guided tour.
 */
export type Task =
  | Fault
  | { readonly kind: "timeOut"; readonly nodeId: NodeId; readonly address: string }
  | { readonly kind: "command"; readonly commandArgs: readonly string[] }
  | { readonly kind: "tour" };

/** The line above the footer, which shows the progress and result of the last action. */
export interface StatusMessage {
  readonly severity: EventSeverity;
  readonly text: string;
  /** The message is removed once this holds. Otherwise only a success goes by itself. */
  readonly isOutdated?: (cluster: ClusterState) => boolean;
}

/** The pages that the number keys 1 to 6 open. */
export const TABS = ["nodes", "log", "events", "speed", "keys", "sequence"] as const;

export type Page = (typeof TABS)[number] | "node" | "compare" | "history";

/** The state that the keyboard and mouse control. */
export interface UiState {
  readonly mode: Mode;
  readonly page: Page;
  /** Null until the members are known. */
  readonly selectedId: NodeId | null;
  /**
   * Scroll position: an entry index, an event number, a revision or a line.
   * Null if the page is not scrolled.
   */
  readonly scrollAnchor: number | null;
  /** Words that events must contain, or must not contain if they start with `!`. */
  readonly filter: string;
  /** Prefix filter of the keys page. */
  readonly prefix: string;
  /** The key that is selected on the keys page, and whose changes the history page lists. */
  readonly selectedKey: Uint8Array | null;
  /** The cluster state that stays on screen while the user has frozen the display. */
  readonly frozenMoment: ClusterMoment | null;
  /** Whether a recording is playing. */
  readonly isPlaying: boolean;
  /**
   * A moment that the user has marked. The compare page shows how the cluster differs between the
   * marked moment and the moment on screen.
   */
  readonly markedMoment: ClusterMoment | null;
  /**
   * In mode `partition`: the side of the network partition that each node is assigned to. A node
   * without an entry is on the first side.
   */
  readonly partitionSides: ReadonlyMap<NodeId, number>;
  /** In mode `confirm`: the task that awaits confirmation. */
  readonly confirmation: { readonly task: Task; readonly question: string } | null;
  /** What was typed, in modes `write` and `filter`. */
  readonly typedText: string;
  readonly message: StatusMessage | null;
  /**
   * The step-by-step replay of one election or one write (an "episode"). The sequence page draws it
   * as a diagram, and mode `slow` plays it in slow motion.
   */
  readonly playback: Playback | null;
  /** Why the sequence page has no episode to show. Null while an episode is being loaded. */
  readonly noEpisodeReason: string | null;
  /**
   * The timestamp of the cluster state that was on screen when the user last started an election
   * replay. The dashboard suggests a replay only for later elections.
   */
  readonly replayedAtMs: number | null;
  /** Whether the dashboard is sending generated reads and writes to the cluster, as a demo. */
  readonly isDemoLoadRunning: boolean;
}

/** Access to the UI state, for the parts of the dashboard that change it asynchronously. */
export interface UiStore {
  ui(): UiState;
  setUi(changes: Partial<UiState>): void;
}

export const INITIAL_UI: UiState = {
  mode: "browse",
  page: "nodes",
  selectedId: null,
  scrollAnchor: null,
  filter: "",
  prefix: "",
  selectedKey: null,
  frozenMoment: null,
  isPlaying: false,
  markedMoment: null,
  partitionSides: new Map(),
  confirmation: null,
  typedText: "",
  message: null,
  playback: null,
  noEpisodeReason: null,
  replayedAtMs: null,
  isDemoLoadRunning: false,
};
