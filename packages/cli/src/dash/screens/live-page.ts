import type { Scene } from "../diagram/scene.ts";
import { captionLines } from "../story/caption.ts";
import type { Paint } from "../text/paint.ts";
import type { ScreenModel, ScreenSize } from "./model.ts";
import { sceneLines } from "./scene-page.ts";

/** Whether {@link livePage} has anything to show: an animation frame (`liveFrame`), or a caption. */
export function hasLivePage({ liveFrame, caption }: ScreenModel): boolean {
  return (liveFrame ?? caption ?? null) !== null;
}

/** The nodes and messages that {@link livePage} is drawing. Null if that page is not visible. */
export function shownScene({ ui, liveFrame }: ScreenModel): Scene | null {
  if (ui.page !== "nodes" || ["help", "partition", "slow"].includes(ui.mode)) return null;
  return liveFrame?.scene ?? null;
}

/**
 * The first page for a cluster in slow mode (`up --slow`): an animation of Raft's messages and
 * logs, with one sentence of narration below it.
 */
export function livePage(model: ScreenModel, size: ScreenSize, paint: Paint): readonly string[] {
  const { liveFrame = null, caption = null } = model;
  const { columns } = size;
  const top = caption === null ? [] : captionLines(caption, columns, paint);
  if (liveFrame === null) return [...top, "", paint.tone("dim", " The nodes are starting…")];
  // When a scripted lesson (`quorate lab`) ends, the user can go on with its cluster, and a caption
  // appears above it. That caption refers to the nodes' logs, so they must be drawn.
  const shown = caption === null ? liveFrame : { ...liveFrame, needsLogs: true };
  return [...top, ...sceneLines(shown, { columns, rows: size.rows - top.length }, paint)];
}
