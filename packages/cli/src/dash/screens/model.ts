import type { LiveFrame } from "../live/live-frame.ts";
import type { Caption } from "../story/caption.ts";
import type { Lookups } from "../controls/lookups.ts";
import type { NodeRow } from "../../dash-state/select.ts";
import type { ShortcutContext } from "../controls/cluster-actions.ts";

/** Everything that is needed to draw a frame. */
export interface ScreenModel extends ShortcutContext {
  /** The log entries, keys and key history that were fetched for the current page. */
  readonly lookups: Lookups;
  /** The current frame of the live animation. Present only for a cluster in slow mode (`up --slow`). */
  readonly liveFrame?: LiveFrame | null;
  /**
   * A text shown above the cluster. Present when the guided tour or a teaching scenario has ended,
   * and has left its cluster for the user to explore.
   */
  readonly caption?: Caption | null;
  /** When the user rewinds through past cluster states: which state is displayed, such as "12/40". */
  readonly rewindPosition: string;
  readonly clusterName: string;
  /** Rewrites the `quorate` commands in a text so that they can be pasted into the user's shell. */
  readonly rewriteCommands: (text: string) => string;
  /** Whether keyboard input is available. Without it there is no footer. */
  readonly hasKeyboard: boolean;
}

/** Columns and rows of the terminal. */
export interface ScreenSize {
  readonly columns: number;
  readonly rows: number;
}

/**
 * Returns the node rows that fit in `maxRows`. If there are too many, it returns the leader's row,
 * followed by the rows around the selected node.
 */
export function visibleRows(model: ScreenModel, maxRows: number): readonly NodeRow[] {
  const { rows } = model.view;
  if (rows.length <= maxRows) return rows;
  const leader = rows.find((row) => row.condition === "leader");
  const nonLeaders = rows.filter((row) => row !== leader);
  const available = Math.max(0, maxRows - (leader === undefined ? 0 : 1));
  const selectedPosition = nonLeaders.findIndex((row) => row.id === model.selected?.id);
  const start = Math.max(
    0,
    Math.min(selectedPosition - Math.floor(available / 2), nonLeaders.length - available),
  );
  return [...(leader === undefined ? [] : [leader]), ...nonLeaders.slice(start, start + available)];
}

const LOADING = "loading …";

/** Why the selected node's keys or entries cannot be shown, or null if they can. */
export function contentsUnavailableReason({
  lookups,
  selected,
  permissions,
  ui,
}: ScreenModel): string | null {
  if (permissions.isReplay === true) return "a recording contains no keys or values";
  if (ui.frozenMoment !== null && (ui.page === "keys" || ui.page === "history")) {
    return "keys are only shown live; press L to return to the present";
  }
  if (lookups.nodeId !== selected?.id) return LOADING;
  if (ui.page === "history") {
    return lookups.problem ?? (lookups.history?.key === ui.selectedKey ? null : LOADING);
  }
  const contents = ui.page === "keys" ? lookups.keys : lookups.entries;
  return lookups.problem ?? (contents === null ? LOADING : null);
}
