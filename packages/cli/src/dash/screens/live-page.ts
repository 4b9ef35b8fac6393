import { diagramLines } from "../diagram/draw.ts";
import { logTable } from "../live/log-table.ts";
import type { Caption } from "../narration/guide.ts";
import { fit, fitPainted, printable, truncate, widthOf } from "../text/format.ts";
import type { Paint } from "../text/paint.ts";
import { wrapWords } from "../text/sentences.ts";
import { blanks, FRAME_ROWS, panel } from "../widgets/layout.ts";
import type { ScreenModel, ScreenSize } from "./model.ts";

/** The table of logs is left out if the diagram would get fewer rows than this. */
const DIAGRAM_MIN_ROWS = 19;

/** Text gets the rows for this many characters whatever its length, so that the diagram stays put. */
const TEXT_LENGTH = 156;

export function hasLivePage({ moment, caption }: ScreenModel): boolean {
  return (moment ?? caption ?? null) !== null;
}

/** The first page of a slow cluster: Raft as it happens, above one sentence. */
export function livePage(model: ScreenModel, size: ScreenSize, paint: Paint): readonly string[] {
  const { moment = null, caption = null } = model;
  const { columns } = size;
  const top = caption === null ? [] : captionLines(caption, columns, paint);
  if (moment === null) return [...top, "", paint.tone("dim", " The nodes are starting…")];
  const { scene, sentence, problem } = moment;
  const bottom = [
    problem === null
      ? legend(columns, paint)
      : paint.tone("warning", truncate(` ${printable(problem)}`, columns)),
    ...textLines([sentence], columns).map((line) => paint.tone("bold", line)),
  ];
  const free = size.rows - top.length - bottom.length;
  const logRows = scene.nodes.length + 1 + FRAME_ROWS;
  const logs = (rows: number): readonly string[] =>
    panel(
      { title: "Logs", caption: "an entry has the colour of its term" },
      { columns, rows },
      paint,
      (inner) => logTable(scene.nodes, inner.columns, paint),
    );
  const below = free - logRows >= DIAGRAM_MIN_ROWS ? logs(logRows) : [];
  const rows = Math.max(0, free - below.length);
  return [
    ...top,
    ...(diagramLines(scene, { columns, rows }, paint) ?? logs(rows)),
    ...bottom,
    ...below,
  ];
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

function legend(columns: number, paint: Paint): string {
  const text = " election timer  (uncommitted)  [committed]  ✓ applied  · bookkeeping ";
  const rest = "─".repeat(Math.max(0, columns - text.length - 4));
  return fitPainted(
    ` ${paint.tone("good", "━━━")}${paint.tone("dim", text)}${paint.tone("frame", rest)}`,
    columns,
  );
}
