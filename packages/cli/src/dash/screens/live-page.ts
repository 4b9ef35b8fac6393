import type { Scene } from "../diagram/scene.ts";
import type { Caption } from "../narration/guide.ts";
import { fit, printable, widthOf } from "../text/format.ts";
import type { Paint } from "../text/paint.ts";
import { wrapWords } from "../text/sentences.ts";
import { blanks } from "../widgets/layout.ts";
import type { ScreenModel, ScreenSize } from "./model.ts";
import { sceneLines } from "./scene-page.ts";

/** Text gets the rows for this many characters whatever its length, so that the diagram stays put. */
const TEXT_LENGTH = 156;

export function hasLivePage({ moment, caption }: ScreenModel): boolean {
  return (moment ?? caption ?? null) !== null;
}

/** The scene on the screen, if the live page is open. */
export function shownScene({ ui, moment }: ScreenModel): Scene | null {
  if (ui.page !== "nodes" || ["help", "partition", "slow"].includes(ui.mode)) return null;
  return moment?.scene ?? null;
}

/** The first page of a slow cluster: Raft as it happens, above one sentence. */
export function livePage(model: ScreenModel, size: ScreenSize, paint: Paint): readonly string[] {
  const { moment = null, caption = null } = model;
  const { columns } = size;
  const top = caption === null ? [] : captionLines(caption, columns, paint);
  if (moment === null) return [...top, "", paint.tone("dim", " The nodes are starting…")];
  return [...top, ...sceneLines(moment, { columns, rows: size.rows - top.length }, paint)];
}

function captionLines({ title, texts, prompt }: Caption, columns: number, paint: Paint): string[] {
  const heading = fit(
    ` ${title} `.padEnd(columns - widthOf(prompt) - 2, "─"),
    columns - widthOf(prompt) - 2,
  );
  return [
    `${paint.tone("accent", heading)} ${paint.tone("dim", prompt)}`,
    ...textLines(texts, columns),
  ];
}

function textLines(texts: readonly string[], width: number): string[] {
  const columns = width - 2;
  const rows = Math.ceil(TEXT_LENGTH / columns);
  const lines = wrapWords(texts.map(printable), { columns, rows: 2 * rows });
  return [...lines.map((line) => ` ${line}`), ...blanks(rows - lines.length)];
}
