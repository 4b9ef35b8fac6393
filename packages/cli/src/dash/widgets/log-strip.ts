import type { NodeStatus, Term } from "@quorate/wire";
import { reportedTermAt } from "../../cluster/health/node-health.ts";
import { isBookkeeping } from "../../dash-state/recent-entries.ts";
import type { LogScale } from "../../dash-state/select.ts";
import type { Paint } from "../text/paint.ts";

/** The indexes that a strip shows. */
export interface LogWindow {
  readonly from: number;
  readonly to: number;
  readonly columns: number;
  /** Entries per column. A column shows the last of its entries. */
  readonly step: number;
}

/** A log, and the part of it to draw. */
export interface LogPicture {
  readonly status: NodeStatus;
  readonly scale: LogScale;
  readonly window: LogWindow;
}

const SUPERSCRIPTS = ["⁰", "¹", "²", "³", "⁴", "⁵", "⁶", "⁷", "⁸", "⁹"] as const;

/** With more entries than this in ten seconds, individual entries scroll by too fast to read. */
const READABLE_ENTRIES_MAX = 200;

/** The window ends at the newest entry of any log. Under load it covers about ten seconds. */
export function logWindow({ lastIndex: to, recentEntries }: LogScale, columns: number): LogWindow {
  const step =
    recentEntries <= READABLE_ENTRIES_MAX
      ? 1
      : Math.max(2, 2 ** Math.floor(Math.log2(recentEntries / columns)));
  return { from: to - step * (Math.min(columns, Math.ceil(to / step)) - 1), to, columns, step };
}

/**
 * Draws a node's log, one column per entry:
 * - the last digit of the term, in the term's colour, if the node knows the entry is committed;
 * - that digit as a superscript otherwise;
 * - `·` if the entry is missing, `░` if it is compacted or its term was not reported;
 * - `!` if the leader's entry has a different term, so this one will be truncated (Raft §5.3).
 *
 * Bookkeeping entries are dimmed, as is a stale strip, from before contact was lost.
 * Under load each term is a labelled band.
 */
export function logStrip(
  { status, scale, window }: LogPicture,
  isStale: boolean,
  paint: Paint,
): string {
  const runs: Cell[] = [];
  for (let index = window.from; index <= window.to; index += window.step) {
    const leaderTerm = scale.leader === null ? null : termIn(scale.leader, index, scale);
    const plain = cellOf(index, termIn(status, index, scale), leaderTerm, status);
    const entry = window.step === 1 ? scale.entries.get(index) : undefined;
    const cell: Cell =
      entry?.term === plain.term && isBookkeeping(entry) ? { ...plain, fill: "dim" } : plain;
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
  /** Null for a missing, unknown or conflicting entry. */
  readonly term: Term | null;
  readonly fill: "solid" | "open" | "dim" | "conflict";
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
  if (index <= status.commitIndex) return { text: String(term % 10), term, fill: "solid" };
  if (leaderTerm !== null && leaderTerm !== term) {
    return { text: "!", term: null, fill: "conflict" };
  }
  return { text: superscriptOf(term), term, fill: "open" };
}

/** The symbol of an uncommitted entry. */
export function superscriptOf(term: Term): string {
  return SUPERSCRIPTS[term % 10] ?? "?";
}

function paintCell(cell: Cell, paint: Paint): string {
  if (cell.fill === "conflict") return paint.tone("bad", cell.text);
  if (cell.fill === "dim") return paint.tone("dim", cell.text);
  if (cell.term === null) return paint.tone(cell.text.endsWith("░") ? "frame" : "dim", cell.text);
  return cell.fill === "solid"
    ? paint.term(cell.term, cell.text, "open")
    : paint.tone("bold", cell.text);
}

/** The term of a node's entry at `index`; null if it has no such entry or the term is unknown. */
export function termIn(status: NodeStatus, index: number, { termStarts }: LogScale): Term | null {
  if (index > status.lastLogIndex || index < status.firstLogIndex) return null;
  const reported = reportedTermAt(status, index);
  if (reported !== null) return reported;
  // Committed entries are the same in every log.
  return index > status.commitIndex
    ? null
    : (termStarts.findLast((known) => known.index <= index)?.term ?? null);
}
