/*
 * A trace records the Raft core's inputs and outputs, one row each. A row is a list of primitive
 * values, called cells; docs/internals/recording-file.md lists the layouts. Frequent operations use
 * one cell per field, so that tracing allocates nothing and keeps no reference to a message. Rare
 * operations are serialized as JSON into a single cell.
 */
import type { LogEntry } from "../protocol/log-entry.ts";
import type { RaftMessage } from "../protocol/raft-messages.ts";

/** Increment when the meaning of the rows or of the core's serialized state changes. */
export const TRACE_VERSION = 1;

export type Cell = string | number | boolean | null;
export type Row = readonly Cell[];

/** Consecutive rows, each followed by {@link END}. */
export type Cells = (Cell | undefined)[];
export const END = undefined;

/**
 * The kinds of rows that record what the Raft core did in response to the preceding input. The kind
 * `dice` records a random number that the core generated.
 */
const EFFECT_ROW_KINDS: ReadonlySet<unknown> = new Set([
  "dice",
  "result",
  "send",
  "store",
  "apply",
  "reads",
  "snapshots",
  "state",
]);

export function isEffect(kind: unknown): boolean {
  return EFFECT_ROW_KINDS.has(kind);
}

export function rowsOf(cells: Cells): Row[] {
  const rows: Row[] = [];
  for (let start = 0; start < cells.length;) {
    const end = cells.indexOf(END, start);
    rows.push(cells.slice(start, end) as Cell[]);
    start = end + 1;
  }
  return rows;
}

/**
 * Encodes a log entry's content as one cell. A command is recorded as its length in bytes. A no-op
 * is recorded as `-1 - length`, which is negative and so cannot be mistaken for a command. A
 * configuration is recorded in full, as base64. The Raft core never reads a command's bytes, so a
 * trace needs and contains no keys or values.
 */
export function contentOf({ kind, data }: LogEntry): number | string {
  if (kind === "configuration") return data.toBase64();
  return kind === "command" ? data.length : -1 - data.length;
}

let zeros = new Uint8Array(0);
/**
 * Caches the short arrays that `blankBytes` returns, by length. Without the cache, each decoded log
 * entry would need its own `Uint8Array` object, which takes more memory than the entry itself.
 */
const placeholdersByLength = Array.from<Uint8Array | undefined>({ length: 4096 });

/**
 * Returns `length` zero bytes. A trace records only the length of a command or snapshot chunk, so
 * these bytes replace the original data when the trace is read.
 */
export function blankBytes(length: number): Uint8Array {
  if (length > zeros.length) zeros = new Uint8Array(2 * length);
  if (length >= placeholdersByLength.length) return zeros.subarray(0, length);
  return (placeholdersByLength[length] ??= zeros.subarray(0, length));
}

/** Rebuilds a log entry from the cell that {@link contentOf} returned. */
export function entryOf(index: number, term: number, content: number | string): LogEntry {
  if (typeof content === "string") {
    return { index, term, kind: "configuration", data: Buffer.from(content, "base64") };
  }
  return content < 0
    ? { index, term, kind: "noop", data: blankBytes(-1 - content) }
    : { index, term, kind: "command", data: blankBytes(content) };
}

/** Writes the entries and ends the row. */
export function writeEntries(cells: Cells, entries: readonly LogEntry[]): void {
  for (const entry of entries) cells.push(entry.index, entry.term, contentOf(entry));
  cells.push(END);
}

/** Decodes entries from the cells that {@link writeEntries} wrote. */
export function entriesOf(cells: Row): LogEntry[] {
  return Array.from({ length: cells.length / 3 }, (_, at) =>
    entryOf(...(cells.slice(3 * at, 3 * at + 3) as Parameters<typeof entryOf>)),
  );
}

/** Writes the message and ends the row. */
export function writeMessage(cells: Cells, message: RaftMessage): void {
  if (message.type === "AppendEntries") {
    const { type, term, leaderId, prevLogIndex, prevLogTerm, leaderCommit, round } = message;
    cells.push(type, term, leaderId, prevLogIndex, prevLogTerm, leaderCommit, round);
    writeEntries(cells, message.entries);
  } else if (message.type === "AppendEntriesReply") {
    const { type, term, success, prevLogIndex, matchIndex, conflictTerm, conflictIndex } = message;
    cells.push(
      type,
      term,
      success,
      prevLogIndex,
      matchIndex,
      conflictTerm,
      conflictIndex,
      message.round,
      END,
    );
  } else {
    const recorded =
      message.type === "InstallSnapshot" ? { ...message, data: message.data.length } : message;
    cells.push(message.type, JSON.stringify(recorded), END);
  }
}

/** Decodes a message from the cells that {@link writeMessage} wrote. */
export function messageOf([type, ...cells]: Row): RaftMessage {
  if (type === "AppendEntries") {
    const [term, leaderId, prevLogIndex, prevLogTerm, leaderCommit, round, ...rest] = cells;
    const entries = entriesOf(rest);
    return {
      type,
      term,
      leaderId,
      prevLogIndex,
      prevLogTerm,
      entries,
      leaderCommit,
      round,
    } as RaftMessage;
  }
  if (type === "AppendEntriesReply") {
    const [term, success, prevLogIndex, matchIndex, conflictTerm, conflictIndex, round] = cells;
    return {
      type,
      term,
      success,
      prevLogIndex,
      matchIndex,
      conflictTerm,
      conflictIndex,
      round,
    } as RaftMessage;
  }
  const recorded = JSON.parse(String(cells[0])) as RaftMessage;
  return recorded.type === "InstallSnapshot"
    ? { ...recorded, data: blankBytes(Number(recorded.data)) }
    : recorded;
}
