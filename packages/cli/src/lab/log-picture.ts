import type { DescribedEntry, LogIndex, NodeStatus } from "@quorate/wire";
import { padOrTruncate, prefixThatFits, widthOf } from "../dash/text/format.ts";

/** One node's state at one point in a lab scenario. For a node that is down, its last known state. */
export interface NodeLogView extends Pick<
  NodeStatus,
  "nodeId" | "role" | "currentTerm" | "leaderId" | "commitIndex"
> {
  /** Simulated nodes report neither `members` nor `retired`. */
  readonly members?: NodeStatus["members"];
  readonly retired?: boolean;
  readonly isUp: boolean;
  readonly entries: readonly DescribedEntry[];
}

/**
 * Some lab scenarios start with placeholder entries already in the logs. The text of these
 * prefilled entries has this prefix, and only their terms are drawn.
 */
const PREFILLED_PREFIX = "put log=";

/**
 * The legend of the text diagram that `logLines` draws. Each explanation is shown if its pattern
 * occurs in the diagram.
 */
const LEGEND: readonly (readonly [pattern: RegExp, meaning: string])[] = [
  [
    /entry: +\d/u,
    "Each row shows the end of one node's log: the numbered list of writes that all nodes must agree on. A leader commits an entry of its own term once it knows that a majority has stored it. A committed entry is permanent, and every node applies it to its keys. An entry in (parentheses) is not committed as far as that node knows, and may never be.",
  ],
  [/term \d+ +\(?\d+[ )]/u, "A bare number is the term in which the entry was created."],
  [/\d:\S/u, "An entry such as 1:… shows its term, 1, followed by its content."],
  [/:no-op/u, "A no-op is the empty entry that a leader appends at the start of its term."],
  [/:members/u, "A members entry is a configuration: it lists the members and which of them vote."],
  [/:\*/u, "A * is an internal bookkeeping entry."],
];

/** The legend sentences that apply to `diagram`. */
export function legendFor(diagram: string): string[] {
  return LEGEND.filter(([pattern]) => pattern.test(diagram)).map(([, meaning]) => meaning);
}

/**
 * Cuts each log off after `lastIndex`, and marks the entries as prefilled so that only their terms
 * are drawn, as in the Raft paper's figures.
 */
export function withTermsOnly(nodes: readonly NodeLogView[], lastIndex: LogIndex): NodeLogView[] {
  return nodes.map((node) => ({
    ...node,
    entries: node.entries
      .filter(({ index }) => index <= lastIndex)
      .map((entry) => ({ ...entry, text: PREFILLED_PREFIX })),
  }));
}

const LINE_MAX_COLUMNS = 76;
const LABEL_MAX_COLUMNS = 8;

/** Draws one row per log, with as many of the newest entries as fit. */
export function logLines(nodes: readonly NodeLogView[]): string[] {
  const rowHeadings = padToSameWidth(["entry:".padStart(19), ...nodes.map(rowHeading)]);
  const indexes = new Set(nodes.flatMap(({ entries }) => entries.map(({ index }) => index)));
  let rowCells = rowHeadings.map(() => "");
  for (const index of [...indexes].toSorted((a, b) => b - a)) {
    const column = padToSameWidth([` ${index}`, ...nodes.map((node) => formatCell(node, index))]);
    if (`${rowHeadings[0]} ${column[0]}${rowCells[0]}`.length > LINE_MAX_COLUMNS) break;
    rowCells = rowCells.map((newerCells, at) => `${column[at]}${newerCells}`);
  }
  return rowHeadings.map((heading, at) => {
    const lastEntry = nodes[at - 1]?.entries.at(-1);
    const endsBeforeShownRange = lastEntry !== undefined && rowCells[at]?.trim() === "";
    return `${heading} ${endsBeforeShownRange ? ` its log ends at entry ${lastEntry.index}` : rowCells[at]}`.trimEnd();
  });
}

function rowHeading(node: NodeLogView): string {
  return `${node.nodeId} ${roleLabel(node).padEnd(9)} term ${node.currentTerm}`;
}

function roleLabel({ nodeId, isUp, role, leaderId, members, retired }: NodeLogView): string {
  if (!isUp) return "down";
  if (role === "leader") return "LEADER";
  if (role === "candidate") return role;
  if (retired === true) return "removed";
  if (members?.length === 0) return "new";
  if (members?.find(({ id }) => id === nodeId)?.voter === false) return "learner";
  return leaderId === null ? "no leader" : "follower";
}

function formatCell({ entries, commitIndex }: NodeLogView, index: number): string {
  const entry = entries.find((one) => one.index === index);
  if (entry === undefined) return "";
  const text = `${entry.term}${entryLabel(entry)}`;
  return index <= commitIndex ? ` ${text} ` : `(${text})`;
}

function entryLabel({ kind, text }: DescribedEntry): string {
  // A prefilled entry shows only its term, as in the Raft paper's figures.
  if (text.startsWith(PREFILLED_PREFIX)) return "";
  if (text.startsWith("put ")) return `:${prefixThatFits(text.slice(4), LABEL_MAX_COLUMNS)}`;
  return { noop: ":no-op", joint: ":old+new", members: ":members" }[kind] ?? ":*";
}

function padToSameWidth(cells: readonly string[]): string[] {
  const width = Math.max(...cells.map(widthOf));
  return cells.map((cell) => padOrTruncate(cell, width));
}
