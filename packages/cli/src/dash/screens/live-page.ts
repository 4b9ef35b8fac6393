import type { Scene } from "../diagram/scene.ts";
import { captionLines } from "../story/caption.ts";
import type { Paint } from "../text/paint.ts";
import type { ScreenModel, ScreenSize } from "./model.ts";
import { sceneLines } from "./scene-page.ts";

/** Whether {@link livePage} has anything to show: an animation frame (`moment`), or a caption. */
export function hasLivePage({ moment, caption }: ScreenModel): boolean {
  return (moment ?? caption ?? null) !== null;
}

/** The nodes and messages that {@link livePage} is drawing. Null if that page is not visible. */
export function shownScene({ ui, moment }: ScreenModel): Scene | null {
  if (ui.page !== "nodes" || ["help", "partition", "slow"].includes(ui.mode)) return null;
  return moment?.scene ?? null;
}

/**
 * The first page for a cluster in slow mode (`up --slow`): an animation of Raft's messages and
 * logs, with one sentence of narration below it.
 */
export function livePage(model: ScreenModel, size: ScreenSize, paint: Paint): readonly string[] {
  const { moment = null, caption = null } = model;
  const { columns } = size;
  const top = caption === null ? [] : captionLines(caption, columns, paint);
  if (moment === null) return [...top, "", paint.tone("dim", " The nodes are starting…")];
  // When a scripted lesson (`quorate lab`) ends, the user can go on with its cluster, and a caption
  // appears above it. That caption refers to the nodes' logs, so they must be drawn.
  const shown = caption === null ? moment : { ...moment, needsLogs: true };
  return [...top, ...sceneLines(shown, { columns, rows: size.rows - top.length }, paint)];
}
