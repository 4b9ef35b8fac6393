import type { NodeStatus, Term } from "@quorate/wire";
import { reportedTermAt } from "../../cluster/log-tail.ts";
import type { LogScale } from "../select.ts";
import type { Paint } from "./paint.ts";

/** The indexes that a strip shows. */
export interface LogWindow {
  readonly from: number;
  readonly to: number;
  readonly columns: number;
  /** Entries in a column, which shows the last of them. */
  readonly step: number;
}

/** A log and where it is looked at. */
export interface LogPicture {
  readonly status: NodeStatus;
  readonly scale: LogScale;
  readonly window: LogWindow;
}

const SUPERSCRIPTS = ["⁰", "¹", "²", "³", "⁴", "⁵", "⁶", "⁷", "⁸", "⁹"] as const;

/** With more in ten seconds, single entries would rush by unread. */
const CALM_ENTRIES_MAX = 200;

/** The newest entries of any log: as many as fit, or under load those of about ten seconds. */
export function logWindow({ lastIndex: to, recentEntries }: LogScale, columns: number): LogWindow {
  const step =
    recentEntries <= CALM_ENTRIES_MAX
      ? 1
      : Math.max(2, 2 ** Math.floor(Math.log2(recentEntries / columns)));
  return { from: to - step * (Math.min(columns, Math.ceil(to / step)) - 1), to, columns, step };
}

/**
 * One node's log, a column an entry: the last digit of its term, on the term's colour where the
 * node knows it committed, as a superscript where not; `·` missing, `░` in a snapshot or not reported,
 * `!` another term than the leader's entry there (it will be truncated, Raft §5.3). A stale strip
 * is from before contact was lost, and is dim. Under load each term is a band with its name.
 */
export function logStrip(
  { status, scale, window }: LogPicture,
  isStale: boolean,
  paint: Paint,
): string {
  const runs: Cell[] = [];
  for (let index = window.from; index <= window.to; index += window.step) {
    const leaderTerm = scale.leader === null ? null : termIn(scale.leader, index, scale);
    const cell = cellOf(index, termIn(status, index, scale), leaderTerm, status);
    const last = runs.at(-1);
    if (last !== undefined && last.term === cell.term && last.fill === cell.fill) {
      runs[runs.length - 1] = { ...last, text: last.text + cell.text };
    } else {
      runs.push(cell);
    }
  }
  const shown = window.step === 1 ? runs : runs.map(asBand);
  const text = shown.map((run) => run.text).join("");
  const painted = isStale
    ? paint.tone("dim", text)
    : shown.map((run) => paintCell(run, paint)).join("");
  return painted + " ".repeat(Math.max(0, window.columns - text.length));
}

function asBand(run: Cell): Cell {
  const {
    term,
    text: { length },
    fill,
  } = run;
  if (term === null) return run;
  const label =
    [`T${term} `, `T${term}`].find((name) => name.length <= length && fill === "solid") ?? "";
  return { ...run, text: label.padEnd(length, fill === "solid" ? "━" : "╌") };
}

interface Cell {
  readonly text: string;
  /** Null: no entry of the log. */
  readonly term: Term | null;
  readonly fill: "solid" | "open" | "conflict";
}

function cellOf(
  index: number,
  term: Term | null,
  leaderTerm: Term | null,
  status: NodeStatus,
): Cell {
  if (term === null) {
    return { text: index > status.lastLogIndex ? "·" : "░", term: null, fill: "open" };
  }
  const digit = term % 10;
  if (index <= status.commitIndex) return { text: String(digit), term, fill: "solid" };
  if (leaderTerm !== null && leaderTerm !== term) {
    return { text: "!", term: null, fill: "conflict" };
  }
  return { text: SUPERSCRIPTS[digit] ?? "?", term, fill: "open" };
}

function paintCell(cell: Cell, paint: Paint): string {
  if (cell.fill === "conflict") return paint.tone("bad", cell.text);
  return cell.term === null
    ? paint.tone("dim", cell.text)
    : paint.term(cell.term, cell.text, cell.fill);
}

/** The term of a node's entry at `index`; null: it has none there, or that is not known. */
export function termIn(status: NodeStatus, index: number, { termStarts }: LogScale): Term | null {
  if (index > status.lastLogIndex || index < status.firstLogIndex) return null;
  const reported = reportedTermAt(status, index);
  if (reported !== null) return reported;
  // What is committed is the same in every log.
  return index > status.commitIndex
    ? null
    : (termStarts.findLast((known) => known.index <= index)?.term ?? null);
}

/** Below a strip: `c` the node's commitIndex, `m` match and `n` next as the leader has them. */
export function logMarks(
  status: NodeStatus,
  progress: { readonly matchIndex: number; readonly nextIndex: number } | null,
  window: LogWindow,
): string {
  const cells = Array.from({ length: window.columns }, () => " ");
  const mark = (index: number, letter: string) => {
    const at = Math.floor((index - window.from) / window.step);
    if (at >= 0 && at < cells.length) cells[at] = cells[at] === " " ? letter : "*";
  };
  mark(status.commitIndex, "c");
  if (progress !== null) {
    mark(progress.matchIndex, "m");
    mark(progress.nextIndex, "n");
  }
  return cells.join("");
}
