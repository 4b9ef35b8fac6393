import { fit } from "../format.ts";
import { KEYMAP, keyLabel } from "../keymap.ts";
import { beside, shares } from "../widgets/layout.ts";
import type { Paint, Tone } from "../widgets/paint.ts";
import { panel } from "../widgets/panel.ts";
import type { ScreenSize } from "./overview.ts";
import { wrapWords } from "./sentences.ts";

/** Keys or symbols, their tone, and what they mean. */
type Item = readonly [sign: string, tone: Tone, meaning: string];

interface Section {
  readonly title: string;
  readonly items: readonly Item[];
}

const KEYS: Section = {
  title: "Keys",
  items: KEYMAP.browse.map(({ keys, help }) => [keys.map(keyLabel).join(" "), "accent", help]),
};

const SYMBOLS: readonly Section[] = [
  {
    title: "Nodes",
    items: [
      ["★", "leader", "leader; ♥ is its heartbeat interval"],
      ["☆", "bad", "deposed: it still believes that it leads"],
      ["● ◇", "plain", "follower; learner"],
      ["+ - ◌", "plain", "joining; leaving; leaving or removed"],
      ["◔ ◐", "warning", "asks for pre-votes; for votes"],
      ["✗ ?", "bad", "down (connection refused); unreachable"],
      ["‖ ≠", "warning", "paused or silent; cut off from the majority"],
      ["12?", "dim", "the last value before contact was lost"],
    ],
  },
  {
    title: "Diagram",
    items: [
      ["▸n1 T7", "accent", "the selected node; its term"],
      ["━━━──", "good", "election timer: what is left of the timeout"],
      ["■■□", "good", "votes granted, and still needed"],
      ["⠒⠒⠒►", "good", "replication, in messages/s; thick if busy"],
      ["⠂⠂⠂⠂", "frame", "connected, but idle"],
      ["+50ms", "warning", "a delayed link; 10% is packet loss"],
      ["✗ n1→n2", "bad", "a link that is cut in this direction"],
      ["╏", "bad", "a partition; ✓ marks the side with a quorum"],
    ],
  },
  {
    title: "Log",
    items: [
      ["7 ━", "plain", "committed; the last digit of its term"],
      ["⁷ ╌", "bold", "not yet committed (━ and ╌: under load)"],
      ["!", "bad", "conflicts with the leader's; will be replaced"],
      ["· ░", "dim", "missing; compacted or not reported"],
      ["MATCH", "dim", "the leader's matchIndex for this node"],
      ["NEXT", "dim", "the next entry that the leader will send it"],
    ],
  },
  {
    title: "Graphs",
    items: [
      ["⠉⠉⠒⠒", "latency", "p99 (upper) and p50 of the last 1,000 writes"],
      ["━━✗━━", "bad", "leaders over time; ✗ is a time without one"],
    ],
  },
];

const SIGN_COLUMNS = { keys: 14, symbols: 7 } as const;

/** From this width, the symbols are beside the keys. */
const TWO_PANELS_MIN_COLUMNS = 118;
const SYMBOLS_COLUMNS = 58;

/** The help page: every key and symbol. */
export function helpLines(size: ScreenSize, paint: Paint, firstRow = 0): readonly string[] {
  const draw = (title: string, sections: readonly Section[], columns: number, caption: string) => {
    const lines = sections.flatMap((section) => sectionLines(section, columns - 2, paint)).slice(1);
    const rows = size.rows - 2;
    const first = Math.max(0, Math.min(firstRow, lines.length - rows));
    const footer = first + rows < lines.length ? paint.tone("dim", " ↓ more ") : "";
    return panel({ title, caption, footer }, { ...size, columns }, paint, () => lines.slice(first));
  };
  const caption = "Esc closes this page";
  if (size.columns < TWO_PANELS_MIN_COLUMNS) {
    return draw("Keys and symbols", [KEYS, ...SYMBOLS], size.columns, caption);
  }
  const right = Math.max(SYMBOLS_COLUMNS, shares(size.columns, 3)[0] ?? 0);
  return beside(
    draw("Keys", [KEYS], size.columns - right, ""),
    draw("Symbols", SYMBOLS, right, caption),
  );
}

function sectionLines(section: Section, columns: number, paint: Paint): string[] {
  const signColumns = section === KEYS ? SIGN_COLUMNS.keys : SIGN_COLUMNS.symbols;
  const lines = section.items.flatMap(([sign, tone, meaning]) =>
    wrapWords([meaning], { columns: columns - signColumns - 2, rows: Infinity }).map(
      (text, at) => ` ${paint.tone(tone, fit(at === 0 ? sign : "", signColumns))} ${text}`,
    ),
  );
  return ["", ...(section === KEYS ? [] : [paint.tone("bold", ` ${section.title}`)]), ...lines];
}

/** How far the page can be scrolled: enough to reach its end on the narrowest screen. */
export const HELP_ROWS: number = [KEYS, ...SYMBOLS].reduce(
  (sum, { items }) => sum + items.length + 4,
  0,
);
