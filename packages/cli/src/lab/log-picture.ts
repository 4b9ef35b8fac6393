import type { DescribedEntry, NodeStatus } from "@quorate/wire";

/** One node at a moment of a story. Of one that is down: as it was seen last. */
export interface NodePicture extends Pick<
  NodeStatus,
  "nodeId" | "role" | "currentTerm" | "leaderId" | "commitIndex"
> {
  /** The simulator tells neither. */
  readonly members?: NodeStatus["members"];
  readonly retired?: boolean;
  readonly isUp: boolean;
  readonly entries: readonly DescribedEntry[];
}

/** What a picture may hold, and what a newcomer is told of it. */
const LEGEND: readonly (readonly [sign: RegExp, meaning: string])[] = [
  [
    /entry: +\d/u,
    "Each row is the end of a node's log, the numbered list of writes that all must agree on. A leader commits an entry of its own term once it hears that a majority has stored it: then it is safe for ever, and each node applies it to its keys. An entry in (parentheses) is not committed as far as that node knows, and may never be.",
  ],
  [/term \d+ +\(?\d+[ )]/u, "A bare number is the term in which the entry was made."],
  [/\d:\S/u, "An entry such as 1:… was made in term 1, and shows its content."],
  [/:no-op/u, "A no-op is the empty entry with which a leader begins its term."],
  [/:members/u, "A members entry lists who belongs, and who votes."],
  [/:\*/u, "A * is bookkeeping."],
];

/** The sentences that explain what is drawn in `picture`. */
export function legendOf(picture: string): string[] {
  return LEGEND.filter(([sign]) => sign.test(picture)).map(([, meaning]) => meaning);
}

const COLUMNS_MAX = 76;
const LABEL_MAX_UNITS = 8;

/** The logs below each other: as many of the newest entries as fit. */
export function logLines(nodes: readonly NodePicture[]): string[] {
  const heads = aligned(["entry:".padStart(19), ...nodes.map(headOf)]);
  const indexes = new Set(nodes.flatMap(({ entries }) => entries.map(({ index }) => index)));
  let tails = heads.map(() => "");
  for (const index of [...indexes].toSorted((a, b) => b - a)) {
    const column = aligned([` ${index}`, ...nodes.map((node) => cellOf(node, index))]);
    if (`${heads[0]} ${column[0]}${tails[0]}`.length > COLUMNS_MAX) break;
    tails = tails.map((tail, at) => `${column[at]}${tail}`);
  }
  return heads.map((head, at) => {
    const last = nodes[at - 1]?.entries.at(-1);
    const isOutOfSight = last !== undefined && tails[at]?.trim() === "";
    return `${head} ${isOutOfSight ? ` its log ends at entry ${last.index}` : tails[at]}`.trimEnd();
  });
}

function headOf(node: NodePicture): string {
  return `${node.nodeId} ${wordOf(node).padEnd(9)} term ${node.currentTerm}`;
}

function wordOf({ nodeId, isUp, role, leaderId, members, retired }: NodePicture): string {
  if (!isUp) return "down";
  if (role === "leader") return "LEADER";
  if (role === "candidate") return role;
  if (retired === true) return "removed";
  if (members?.length === 0) return "new";
  if (members?.find(({ id }) => id === nodeId)?.voter === false) return "learner";
  return leaderId === null ? "no leader" : "follower";
}

function cellOf({ entries, commitIndex }: NodePicture, index: number): string {
  const entry = entries.find((one) => one.index === index);
  if (entry === undefined) return "";
  const text = `${entry.term}${labelOf(entry)}`;
  return index <= commitIndex ? ` ${text} ` : `(${text})`;
}

function labelOf({ kind, text }: DescribedEntry): string {
  // A prepared entry says nothing but its term, as in the paper's figures.
  if (text.startsWith("put log=")) return "";
  if (text.startsWith("put ")) return `:${text.slice(4, 4 + LABEL_MAX_UNITS)}`;
  return { noop: ":no-op", joint: ":old+new", members: ":members" }[kind] ?? ":*";
}

function aligned(cells: readonly string[]): string[] {
  const width = Math.max(...cells.map(({ length }) => length));
  return cells.map((cell) => cell.padEnd(width));
}
