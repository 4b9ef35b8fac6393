import type { CellStyle } from "../diagram/canvas.ts";
import type { SceneEntry } from "../diagram/scene.ts";
import type { LegendSymbolId } from "./legend.ts";
import { type GridLog, isConflict } from "./logs.ts";

/**
 * What a log cell shows. `terms`: only the entry's term. `commands`: also users' commands and
 * membership changes. `all`: also no-ops and other configuration entries.
 */
export type Detail = "all" | "commands" | "terms";

export interface Cell {
  readonly text: string;
  /** The cell's colour. */
  readonly style: CellStyle;
  /** The symbols in this cell that the legend must explain. */
  readonly legendSymbols: readonly LegendSymbolId[];
}

/**
 * The label of each kind of entry. A `bare` entry has no label, for example because its content is
 * unknown. Its cell shows only the term.
 */
export const KIND_LABELS = {
  joint: "C_old,new",
  new: "C_new",
  members: "config",
  noop: "no-op",
  bare: null,
} as const;

const OUTCOME_SUFFIXES = {
  applied: "✓",
  duplicate: " skipped",
  refused: " refused",
  failed: " failed",
} as const;

/** The cell that stands for a run of omitted entries. */
export const OMITTED_ENTRIES_CELL: Cell = { text: "…", style: "dim", legendSymbols: ["folded"] };
const UNKNOWN_ENTRY_CELL: Cell = { text: "?", style: "dim", legendSymbols: ["unknown"] };

/** Whether the entry is a user's command or a step of a membership change. */
export function isCommandOrMemberChange({ commandText, kind }: SceneEntry): boolean {
  return commandText !== null || kind === "joint" || kind === "new";
}

export function entryCell(log: GridLog, index: number, detail: Detail): Cell {
  const entry = log.entryAt(index);
  if (entry === null) return UNKNOWN_ENTRY_CELL;
  const { term, kind, stage } = entry;
  const isCommitted = index <= log.commitIndex;
  const isBookkeeping = !isCommandOrMemberChange(entry) && kind !== "bare";
  const conflicts = isConflict(log, entry);
  const isLabelled = detail === "all" || (detail === "commands" && !isBookkeeping);
  const [label, ...legendSymbols] = isLabelled ? labelOf(entry, isCommitted) : NO_LABEL;
  const text = `${term}${conflicts ? "!" : ""}${label}`;
  if (conflicts) legendSymbols.push("conflict");
  else if (isBookkeeping) legendSymbols.push("bookkeeping");
  if (conflicts) return { text, style: "bad", legendSymbols };
  if (isBookkeeping || log.isStale || stage === "duplicate") {
    return { text, style: "dim", legendSymbols };
  }
  return { text, style: { term, fill: isCommitted ? "solid" : "open" }, legendSymbols };
}

type Label = readonly [text: string, ...legendSymbols: LegendSymbolId[]];

const NO_LABEL: Label = [""];

function labelOf({ commandText, kind = "bare", stage }: SceneEntry, isCommitted: boolean): Label {
  const text = commandText ?? KIND_LABELS[kind];
  if (text === null) return NO_LABEL;
  if (!isCommitted) return [` (${text})`, "uncommitted"];
  if (commandText === null || stage === "stored" || stage === "committed") return [` ${text}`];
  return [` ${text}${OUTCOME_SUFFIXES[stage]}`, ...(stage === "failed" ? [] : [stage])];
}
