import type { Episode, NodeSnapshot, Step } from "../../playback/episode.ts";
import { padOrTruncate, graphemesOf, printable, truncate, widthOf } from "../text/format.ts";
import type { Paint, Tone } from "../text/paint.ts";
import {
  type Arrow,
  arrowText,
  type Lane,
  offsetText,
  roleText,
  buildSequence,
  statesBefore,
  type SequenceStep,
} from "./sequence.ts";

/**
 * The width of the sequence diagram's left margin. The margin shows each step's number and time,
 * and a "▸" at the current step.
 */
const GUTTER_COLUMNS = 14;
const HEADER_ROWS = 2;

/**
 * The width of a lane, which is one node's vertical strip in the sequence diagram. `preferred` is
 * wide enough for an arrow with a typical label between two neighbouring lanes.
 */
const LANE_COLUMNS = { preferred: 19, max: 28 } as const;

/**
 * Each step has a sentence that describes it. The sentences are shown to the right of the lanes
 * only if this many columns are free there.
 */
const SENTENCE_MIN_COLUMNS = 48;

const ARROW_TONES = {
  request: "plain",
  granted: "good",
  refused: "bad",
  lost: "warning",
} as const;
const ROLE_TONES = {
  leader: "leader",
  candidate: "warning",
  preCandidate: "warning",
  follower: "dim",
} as const;

/** One line of the diagram. Later text overwrites earlier text. */
class Row {
  readonly #cells: { glyph: string; tone: Tone }[];

  constructor(columns: number) {
    this.#cells = Array.from({ length: columns }, () => ({ glyph: " ", tone: "plain" }));
  }

  put(column: number, text: string, tone: Tone): void {
    for (const [at, glyph] of graphemesOf(text).entries()) {
      if (this.#cells[column + at] === undefined) continue;
      this.#cells[column + at] = { glyph: widthOf(glyph) === 1 ? glyph : "?", tone };
    }
  }

  /** Centres `text` on `column`, or moves it as far as needed to keep it within the row. */
  centre(column: number, text: string, tone: Tone): void {
    const width = widthOf(text);
    const start = Math.min(column - Math.floor(width / 2), this.#cells.length - width);
    this.put(Math.max(0, start), text, tone);
  }

  /** Writes `text` to the right of a span of columns, or to its left if more of it fits there. */
  putBeside(left: number, right: number, text: string, tone: Tone): void {
    const [roomLeft, roomRight] = [left - 2, this.#cells.length - right - 3];
    const goesRight = roomRight >= Math.min(roomLeft, widthOf(text));
    const fitted = ` ${truncate(text, goesRight ? roomRight : roomLeft)} `;
    this.put(goesRight ? right + 1 : left - widthOf(fitted), fitted, tone);
  }

  painted(paint: Paint): string {
    const runs: { text: string; tone: Tone }[] = [];
    for (const { glyph, tone } of this.#cells) {
      const last = runs.at(-1);
      if (last?.tone === tone) last.text += glyph;
      else runs.push({ text: glyph, tone });
    }
    return runs.map(({ text, tone }) => paint.tone(tone, text)).join("");
  }
}

interface Layout {
  readonly lanes: readonly Lane[];
  /** The width of one lane, in terminal columns. */
  readonly laneWidth: number;
  /** The width of all lanes together. */
  readonly columns: number;
  /** Whether each step's sentence is shown to the right of the lanes. */
  readonly hasSentences: boolean;
}

function columnOf({ laneWidth }: Layout, lane: number): number {
  return lane * laneWidth + Math.floor(laneWidth / 2);
}

/**
 * A row with only the vertical lifelines. A node's lifeline is dotted if no trace of its Raft
 * events is available.
 */
function lifelinesRow(layout: Layout): Row {
  const row = new Row(layout.columns);
  for (const [at, { isTraced }] of layout.lanes.entries()) {
    row.put(columnOf(layout, at), isTraced ? "│" : ":", "frame");
  }
  return row;
}

/** The two header rows: each lane's name, and below it the node's role according to `states`. */
function headerRows(layout: Layout, states: Step["states"] | undefined): readonly Row[] {
  const [names, roles] = [new Row(layout.columns), new Row(layout.columns)];
  for (const [at, { id, name, isTraced, untracedLabel }] of layout.lanes.entries()) {
    const [column, width] = [columnOf(layout, at), layout.laneWidth - 1];
    const state = id === null ? undefined : states?.get(id);
    names.centre(column, truncate(name, width), "bold");
    if (!isTraced) roles.centre(column, truncate(untracedLabel, width), "warning");
    else if (state !== undefined) {
      roles.centre(column, shortRole(state, width), ROLE_TONES[state.role]);
    }
  }
  return [names, roles];
}

/**
 * Fits a text such as "candidate T8" into `columns` by shortening the role, so that the term stays
 * readable.
 */
function shortRole(state: NodeSnapshot, columns: number): string {
  const [role = "", term = ""] = roleText(state).split(" ");
  return truncate(`${truncate(role, Math.max(2, columns - term.length - 1))} ${term}`, columns);
}

function arrowRow(layout: Layout, arrow: Arrow): Row {
  const row = lifelinesRow(layout);
  const [from, to] = [columnOf(layout, arrow.from), columnOf(layout, arrow.to)];
  const [left, right] = [Math.min(from, to), Math.max(from, to)];
  const tone = ARROW_TONES[arrow.verdict];
  const isLost = arrow.verdict === "lost";
  const direction = Math.sign(to - from);
  row.put(left + 1, (isLost ? "╌" : "─").repeat(Math.max(0, right - left - 1)), tone);
  row.put(from, direction > 0 ? "├" : "┤", tone);
  row.put(to - direction, isLost ? "✗" : direction > 0 ? "►" : "◄", tone);
  const label = arrowText(arrow);
  const widthInsideArrow = right - left - 3;
  // A label that is longer than its arrow goes beside it, unless there is even less room there.
  if (
    widthOf(label) > widthInsideArrow &&
    Math.max(left, layout.columns - right) - 2 > widthInsideArrow
  ) {
    row.putBeside(left, right, label, tone);
    return row;
  }
  const text =
    widthOf(label) + 2 <= widthInsideArrow ? ` ${label} ` : truncate(label, widthInsideArrow);
  const gap = 1 + Math.min(1, widthInsideArrow - widthOf(text));
  row.put(direction > 0 ? from + 1 + gap : from - gap - widthOf(text), text, tone);
  return row;
}

/**
 * Draws one step: its message arrows, or a dot on its node. If the sender's role changes, the new
 * role is drawn above the arrows. Other nodes' new roles are drawn below the arrows.
 */
function stepRows(
  layout: Layout,
  { arrows, roleOrTermChanges, lane, step }: SequenceStep,
): readonly Row[] {
  const roleChangeRows = (shown: SequenceStep["roleOrTermChanges"]): Row[] => {
    const row = lifelinesRow(layout);
    for (const { lane: at, state } of shown) {
      const text = shortRole(state, shown.length > 1 ? layout.laneWidth - 2 : Infinity);
      row.centre(columnOf(layout, at), `[${text}]`, ROLE_TONES[state.role]);
    }
    return shown.length === 0 ? [] : [row];
  };
  const [arrow] = arrows;
  if (arrow !== undefined) {
    return [
      ...roleChangeRows(roleOrTermChanges.filter((change) => change.lane === arrow.from)),
      ...arrows.map((one) => arrowRow(layout, one)),
      ...roleChangeRows(roleOrTermChanges.filter((change) => change.lane !== arrow.from)),
    ];
  }
  if (roleOrTermChanges.length > 0) return roleChangeRows(roleOrTermChanges);
  const row = lifelinesRow(layout);
  const column = columnOf(layout, lane);
  row.put(column, "●", "plain");
  if (!layout.hasSentences) row.putBeside(column, column, printable(step.sentence), "dim");
  return [row];
}

/**
 * Caches the rows of the last diagram. Drawing every step for every frame would take most of the
 * dashboard's CPU time.
 */
let lastDrawn: { episode: Episode; columns: number; rows: readonly (readonly Row[])[] } | undefined;

/**
 * Draws the sequence diagram of an episode (one recorded election or write). The diagram is
 * scrolled so that the step at `currentStepIndex` is visible and marked. In the result,
 * `isComplete` tells whether the whole diagram fits without scrolling.
 */
export function sequenceLines(
  episode: Episode,
  currentStepIndex: number,
  size: { readonly columns: number; readonly rows: number },
  paint: Paint,
): { readonly lines: readonly string[]; readonly isComplete: boolean } {
  const { lanes, steps } = buildSequence(episode);
  const available = size.columns - GUTTER_COLUMNS;
  const hasSentences = available - lanes.length * LANE_COLUMNS.preferred >= SENTENCE_MIN_COLUMNS;
  const evenLaneWidth = Math.floor(available / Math.max(1, lanes.length));
  const laneWidth = hasSentences
    ? LANE_COLUMNS.preferred
    : Math.min(LANE_COLUMNS.max, evenLaneWidth);
  const layout = {
    lanes,
    laneWidth,
    hasSentences,
    columns: hasSentences ? laneWidth * lanes.length : available,
  };
  const bodyRows = Math.max(1, size.rows - HEADER_ROWS);
  if (lastDrawn?.episode !== episode || lastDrawn.columns !== size.columns) {
    lastDrawn = { episode, columns: size.columns, rows: steps.map((one) => stepRows(layout, one)) };
  }
  const rowsByStep = lastDrawn.rows;
  const hasRoomForSpacers = rowsByStep.flat().length + steps.length <= bodyRows;
  const spacer = { row: lifelinesRow(layout), at: -1, step: null };
  const rows = rowsByStep.flatMap((parts, at) => [
    ...(hasRoomForSpacers ? [spacer] : []),
    ...parts.map((row, part) => ({
      row,
      at,
      step: part === 0 ? (episode.steps[at] ?? null) : null,
    })),
  ]);
  while (rows.length < bodyRows) rows.push(spacer);
  const centredFirstRow =
    rows.findIndex(({ at }) => at === currentStepIndex) - Math.floor((bodyRows - 1) / 2);
  const firstVisibleRow = Math.max(0, Math.min(centredFirstRow, rows.length - bodyRows));
  // The header shows the roles that the nodes had just before the first visible step.
  const states = statesBefore(episode, (rows[firstVisibleRow - 1]?.at ?? -1) + 1);
  const head = headerRows(layout, states).map(
    (row) => " ".repeat(GUTTER_COLUMNS) + row.painted(paint),
  );
  const body = rows.slice(firstVisibleRow, firstVisibleRow + bodyRows).map(({ row, at, step }) => {
    if (step === null) return " ".repeat(GUTTER_COLUMNS) + row.painted(paint);
    const tone = at === currentStepIndex ? "bold" : "dim";
    const gutter = `${at === currentStepIndex ? "▸" : " "}${padOrTruncate(String(at + 1), 3, "right")} ${padOrTruncate(offsetText(step), 8, "right")} `;
    const sentence = truncate(` ${printable(step.sentence)}`, available - layout.columns);
    return paint.tone(tone, gutter) + row.painted(paint) + paint.tone(tone, sentence);
  });
  return { lines: [...head, ...body], isComplete: rows.length <= bodyRows };
}
