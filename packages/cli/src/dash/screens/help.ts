import { padOrTruncate, widthOf } from "../text/format.ts";
import { KEYMAP, keyLabel } from "../controls/keymap.ts";
import { HELP_PAGE_LOG_SYMBOLS } from "../log-grid/legend.ts";
import { sideBySide, panel, splitEvenly } from "../widgets/layout.ts";
import type { Paint, Tone } from "../text/paint.ts";
import type { ScreenSize } from "./model.ts";
import { wrapWords } from "../text/sentences.ts";

/** One help entry: the keys or symbols, their colour, and what they mean. */
type HelpEntry = readonly [label: string, tone: Tone, meaning: string];

interface Section {
  readonly title: string;
  readonly items: readonly HelpEntry[];
}

const KEYS_SECTION: Section = {
  title: "Keys",
  items: KEYMAP.browse.map(({ keys, help }) => [keys.map(keyLabel).join(" "), "accent", help]),
};

const SYMBOL_SECTIONS: readonly Section[] = [
  {
    title: "Nodes",
    items: [
      ["★ ♥", "leader", "leader; its heartbeat interval"],
      ["☆", "bad", "deposed, but believes that it leads"],
      ["● ◇", "plain", "follower; learner"],
      ["+ - ◌", "plain", "joining; leaving; being removed"],
      ["◔ ◐", "warning", "asks for pre-votes; asks for votes"],
      ["✗ ?", "bad", "down (refuses); unreachable"],
      ["‖ ≠", "warning", "paused or silent; in a minority"],
      ["12?", "dim", "last value before contact was lost"],
      ["COMMIT", "dim", "index of its last committed entry"],
      ["LAG RTT", "dim", "entries behind the leader; round trip"],
    ],
  },
  {
    title: "Diagram",
    items: [
      ["▸n1 T7", "accent", "the selected node; its term"],
      ["━━━── ▆", "good", "what is left of the election timeout"],
      ["■■□", "good", "votes or copies, and those missing"],
      ["⠒⠒⠒►", "good", "replication; messages per second"],
      ["⠂⠂⠂⠂", "frame", "connected, but idle"],
      ["+50ms", "warning", "a delayed link; 10% is packet loss"],
      ["✗n1→n2", "bad", "a link that is cut in this direction"],
      ["╏", "bad", "a partition"],
    ],
  },
  {
    title: "Log",
    items: [
      ["│7 x=1│", "plain", "an entry: its term and its command"],
      ...HELP_PAGE_LOG_SYMBOLS,
      ["MATCH", "dim", "the leader knows it has this entry"],
    ],
  },
  {
    title: "Graphs",
    items: [
      ["⠉⠉⠒⠒", "latency", "p99 above p50, of the last 1,000"],
      ["━━✗━━", "bad", "leaders over time; ✗ means none"],
    ],
  },
];

/**
 * The minimum width of the column of keys or symbols. Each section widens it to fit its longest
 * entry.
 */
const LABEL_MIN_COLUMNS = 8;

/** On screens at least this wide, the symbols and the keys are shown in two panels side by side. */
const TWO_PANELS_MIN_COLUMNS = 118;
const SYMBOLS_PANEL_MIN_COLUMNS = 49;

/** The help page: every key and symbol. */
export function helpLines(size: ScreenSize, paint: Paint, firstRow = 0): readonly string[] {
  const drawPanel = (
    title: string,
    sections: readonly Section[],
    columns: number,
    caption: string,
  ) => {
    const lines = sections.flatMap((section) => sectionLines(section, columns - 2, paint)).slice(1);
    const rows = size.rows - 2;
    const firstVisibleRow = Math.max(0, Math.min(firstRow, lines.length - rows));
    const footer = firstVisibleRow + rows < lines.length ? paint.tone("dim", " ↓ more ") : "";
    return panel({ title, caption, footer }, { ...size, columns }, paint, () =>
      lines.slice(firstVisibleRow),
    );
  };
  const caption = "Esc closes this page";
  if (size.columns < TWO_PANELS_MIN_COLUMNS) {
    return drawPanel("Keys and symbols", [KEYS_SECTION, ...SYMBOL_SECTIONS], size.columns, caption);
  }
  const symbolsColumns = Math.max(SYMBOLS_PANEL_MIN_COLUMNS, splitEvenly(size.columns, 3)[0] ?? 0);
  return sideBySide(
    drawPanel("Keys", [KEYS_SECTION], size.columns - symbolsColumns, ""),
    drawPanel("Symbols", SYMBOL_SECTIONS, symbolsColumns, caption),
  );
}

function sectionLines(section: Section, columns: number, paint: Paint): string[] {
  const labelWidth = Math.max(LABEL_MIN_COLUMNS, ...section.items.map(([label]) => widthOf(label)));
  const lines = section.items.flatMap(([label, tone, meaning]) =>
    wrapWords([meaning], { columns: columns - labelWidth - 2, rows: Infinity }).map(
      (text, at) =>
        ` ${paint.tone(tone, padOrTruncate(at === 0 ? label : "", labelWidth))} ${text}`,
    ),
  );
  return [
    "",
    ...(section === KEYS_SECTION ? [] : [paint.tone("bold", ` ${section.title}`)]),
    ...lines,
  ];
}

/** How far the page can be scrolled: enough to reach its end on the narrowest screen. */
export const HELP_SCROLL_MAX_ROWS: number = [KEYS_SECTION, ...SYMBOL_SECTIONS].reduce(
  (sum, { items }) => sum + items.length + 4,
  0,
);
