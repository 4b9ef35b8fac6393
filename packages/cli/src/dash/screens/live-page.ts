import type { Scene } from "../diagram/scene.ts";
import { captionLines } from "../story/caption.ts";
import type { Paint } from "../text/paint.ts";
import type { ScreenModel, ScreenSize } from "./model.ts";
import { sceneLines } from "./scene-page.ts";

export function hasLivePage({ moment, caption }: ScreenModel): boolean {
  return (moment ?? caption ?? null) !== null;
}

/** The scene on the screen, if the live page is open. */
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
  // A caption appears when a lab scenario hands its cluster over to the user. The caption refers to
  // the logs, so they must be drawn.
  const shown = caption === null ? moment : { ...moment, needsLogs: true };
  return [...top, ...sceneLines(shown, { columns, rows: size.rows - top.length }, paint)];
}
