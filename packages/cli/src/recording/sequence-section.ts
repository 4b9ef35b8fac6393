import { printable, truncate } from "../dash/text/format.ts";
import {
  type Arrow,
  arrowText,
  type Lane,
  offsetText,
  roleText,
  buildSequence,
  type SequenceStep,
} from "../dash/slow-motion/sequence.ts";
import { wrapWords } from "../dash/text/sentences.ts";
import { escapeMarkup } from "../dash/picture/svg.ts";
import type { Episode, NodeSnapshot } from "../playback/episode.ts";
import { formatDuration } from "../shell/durations.ts";

/**
 * Limits on the number of elections drawn, and on the steps drawn per diagram, to keep the page
 * small. For scale, an election among nine nodes takes about 60 steps if the vote is not split.
 */
const ELECTIONS_MAX = 8;
const STEPS_MAX = 150;

/**
 * Dimensions of a sequence diagram, in pixels. A badge is a rounded label that shows a node's role.
 * `characterWidth` is the average width of a character, because SVG text cannot be measured in
 * advance.
 */
const SIZES_PX = {
  width: 972,
  leftMargin: 76,
  headerHeight: 58,
  lineHeight: 15,
  badgeHeight: 24,
  arrowHeight: 30,
  characterWidth: 6.6,
} as const;
/**
 * The total width of all lanes, in pixels: `perLane` for each lane, clamped between `min` and
 * `max`. A lane is one participant's column in the diagram.
 */
const LANES_WIDTH = { min: 400, max: 600, perLane: 104 } as const;

/**
 * Arrow colours, from the colour-blind-safe Okabe-Ito palette. They are darkened so that they are
 * also legible as text.
 */
const ARROW_COLOURS = {
  request: "#33404f",
  granted: "#007a59",
  refused: "#c24e00",
  lost: "#7a828c",
} as const;
const ROLE_COLOURS = {
  leader: "#7fd6b8",
  candidate: "#f5c869",
  preCandidate: "#fbe6b8",
  follower: "#d6e9f5",
} as const;

/**
 * Renders the HTML report's sequence diagrams, for the most recent elections and the most recent
 * write. Only the last diagram of each kind is expanded when the page opens.
 * @param episodes Oldest first. An episode is the recorded steps of one election or one write.
 */
export function sequenceSection(episodes: readonly Episode[], startMs: number): string {
  const elections = episodes.filter(({ kind }) => kind === "election");
  const write = episodes.findLast(({ kind }) => kind === "write");
  const shown = [...elections.slice(-ELECTIONS_MAX), ...(write === undefined ? [] : [write])];
  const notes = [
    elections.length === 0 ? "The traces contain no election." : "",
    elections.length > ELECTIONS_MAX ? `Only the last ${ELECTIONS_MAX} elections are drawn.` : "",
    write === undefined ? "The traces contain no write." : "",
    shown.length === 0 ? "" : "Time runs downwards. A dashed arrow is a lost message.",
  ];
  const figures = shown.map((episode) => {
    const offsetMs = episode.atMs - startMs;
    const when = offsetMs < 0 ? "before the recording" : `after ${formatDuration(offsetMs)}`;
    const isOpen = episode === write || episode === elections.at(-1);
    const omitted = episode.steps.length - STEPS_MAX;
    const texts = [
      ...episode.gaps.map(({ text }) => text),
      ...(omitted > 0 ? [`The first ${omitted} steps are not drawn.`] : []),
    ];
    return `<details${isOpen ? " open" : ""}><summary><b>${escaped(episode.title)}</b>, ${when}</summary>${texts.map((text) => `<p>${escaped(text)}</p>`).join("")}${sequenceSvg(episode)}</details>`;
  });
  return `<h2>Message by message</h2>\n<p>${notes.filter((note) => note !== "").join(" ")}</p>\n${figures.join("\n")}`;
}

function escaped(text: string): string {
  return escapeMarkup(printable(text));
}

interface Layout {
  /** The distance between two neighbouring lanes. A lane is one participant's column. */
  readonly laneWidth: number;
  /** The left edge of the column of text that explains each step. */
  readonly textX: number;
}

function laneX({ laneWidth }: Layout, lane: number): number {
  return Math.round(SIZES_PX.leftMargin + laneWidth * (lane + 0.5));
}

function sequenceSvg(episode: Episode): string {
  const { lanes, steps } = buildSequence(episode);
  const width = Math.max(
    LANES_WIDTH.min,
    Math.min(LANES_WIDTH.max, lanes.length * LANES_WIDTH.perLane),
  );
  const layout = { laneWidth: width / lanes.length, textX: SIZES_PX.leftMargin + width + 16 };
  const firstDrawnStep = Math.max(0, steps.length - STEPS_MAX);
  const [stripes, stepMarkups]: [string[], string[]] = [[], []];
  let top: number = SIZES_PX.headerHeight;
  for (const [stepIndex, step] of [...steps.entries()].slice(firstDrawnStep)) {
    const { markup, height } = stepMarkup(layout, step, stepIndex + 1, top);
    if (stepIndex % 2 === 0) stripes.push(`M0 ${top}h${SIZES_PX.width}v${height}H0z`);
    stepMarkups.push(markup);
    top += height;
  }
  const laneMarkups = lanes.map((lane, laneIndex) =>
    laneMarkup(
      layout,
      firstDrawnStep === 0 ? lane : { ...lane, initialState: null },
      laneIndex,
      top,
    ),
  );
  return `<svg viewBox="0 0 ${SIZES_PX.width} ${top}" font-size="12" fill="#1d232b"><title>${escaped(episode.title)}</title><path d="${stripes.join("")}" fill="#f5f7fa"/>${laneMarkups.join("")}\n${stepMarkups.join("\n")}</svg>`;
}

function laneMarkup(
  layout: Layout,
  { name, initialState, isTraced, untracedLabel }: Lane,
  laneIndex: number,
  bottom: number,
): string {
  const x = laneX(layout, laneIndex);
  const shortName = truncate(name, Math.floor(layout.laneWidth / 8.5));
  const lifeline = `<path d="M${x} 48V${bottom}" stroke="#b8c0ca"${isTraced ? "" : ' stroke-dasharray="2 4"'}/>`;
  const title = `<text x="${x}" y="20" text-anchor="middle" font-size="14" font-weight="bold">${escaped(shortName)}</text>`;
  const noTraceLabel = isTraced
    ? ""
    : `<text x="${x}" y="42" text-anchor="middle" fill="${ARROW_COLOURS.lost}">${untracedLabel}</text>`;
  return (
    lifeline +
    title +
    (initialState === null
      ? noTraceLabel
      : roleBadgeMarkup(x, 26, initialState, layout.laneWidth - 2))
  );
}

function roleBadgeMarkup(
  centreX: number,
  top: number,
  state: NodeSnapshot,
  widthMax = Infinity,
): string {
  const text = roleText(state);
  const naturalWidth = Math.round(text.length * SIZES_PX.characterWidth) + 12;
  const width = Math.min(naturalWidth, Math.floor(widthMax));
  // Shift a wide badge in the first lane to the right, so that it does not cover the timestamp in
  // the left margin.
  const x = Math.max(centreX, SIZES_PX.leftMargin + 1 + width / 2);
  const fitTextAttributes =
    width < naturalWidth ? ` textLength="${width - 6}" lengthAdjust="spacingAndGlyphs"` : "";
  return `<rect x="${x - width / 2}" y="${top + 3}" width="${width}" height="18" rx="9" fill="${ROLE_COLOURS[state.role]}"/><text x="${x}" y="${top + 16}" text-anchor="middle" font-size="11"${fitTextAttributes}>${escaped(text)}</text>`;
}

/**
 * Draws one step: its message arrows, a badge for each role change, and its explanation. The
 * sender's badge goes above the arrows, and other nodes' badges go below.
 */
function stepMarkup(
  layout: Layout,
  { step, arrows, roleOrTermChanges, lane }: SequenceStep,
  stepNumber: number,
  top: number,
): { readonly markup: string; readonly height: number } {
  const parts: string[] = [];
  let y = top;
  const addBadges = (shown: typeof roleOrTermChanges): void => {
    const widthMax = shown.length > 1 ? layout.laneWidth - 2 : Infinity;
    parts.push(
      ...shown.map((change) =>
        roleBadgeMarkup(laneX(layout, change.lane), y, change.state, widthMax),
      ),
    );
    if (shown.length > 0) y += SIZES_PX.badgeHeight;
  };
  addBadges(roleOrTermChanges.filter((change) => change.lane === arrows[0]?.from));
  for (const arrow of arrows) {
    parts.push(arrowMarkup(layout, arrow, y + SIZES_PX.arrowHeight - 9));
    y += SIZES_PX.arrowHeight;
  }
  addBadges(roleOrTermChanges.filter((change) => change.lane !== arrows[0]?.from));
  if (y === top && lane >= 0) {
    parts.push(`<circle cx="${laneX(layout, lane)}" cy="${top + 12}" r="4"/>`);
  }
  const columns = Math.floor((SIZES_PX.width - layout.textX) / SIZES_PX.characterWidth);
  const lines = wrapWords([printable(step.sentence)], { columns, rows: Infinity });
  const spans = lines.map(
    (line, row) =>
      `<tspan x="${layout.textX}" y="${top + 16 + row * SIZES_PX.lineHeight}">${escapeMarkup(line)} </tspan>`,
  );
  const marginMarkup = `<text x="22" y="${top + 16}" text-anchor="end" font-weight="bold">${stepNumber}</text><text x="${SIZES_PX.leftMargin}" y="${top + 16}" text-anchor="end" font-size="10" fill="#66717f">${offsetText(step)}</text>`;
  return {
    markup: `${marginMarkup}${parts.join("")}<text>${spans.join("")}</text>`,
    height: Math.max(y - top, lines.length * SIZES_PX.lineHeight + 9),
  };
}

function arrowMarkup(layout: Layout, arrow: Arrow, y: number): string {
  const [from, to] = [laneX(layout, arrow.from), laneX(layout, arrow.to)];
  const direction = Math.sign(to - from);
  const colour = ARROW_COLOURS[arrow.verdict];
  const lostArrowEndX = to - 16 * direction;
  const line =
    arrow.verdict === "lost"
      ? `<path d="M${from} ${y}H${lostArrowEndX}" stroke="${colour}" stroke-width="1.4" stroke-dasharray="4 3"/><path d="M${lostArrowEndX - 4} ${y - 4}l8 8m0-8l-8 8" stroke="${colour}" stroke-width="1.8"/>`
      : `<path d="M${from} ${y}H${to}m${-7 * direction} -4l${7 * direction} 4l${-7 * direction} 4" fill="none" stroke="${colour}" stroke-width="1.4"/>`;
  // The white outline keeps the label legible where it crosses a lifeline.
  return `${line}<text x="${(from + to) / 2}" y="${y - 6}" text-anchor="middle" font-size="11" fill="${colour}" stroke="#fff" stroke-width="3" paint-order="stroke">${escapeMarkup(arrowText(arrow))}</text>`;
}
