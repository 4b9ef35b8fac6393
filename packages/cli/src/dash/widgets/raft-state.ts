/*
 * A node's state, sorted as in Figure 2 of the Raft paper: what is on its disk, what is in its
 * memory, and what only a leader has. Live nodes and those of a story are drawn alike.
 */
import type { LogIndex, NodeId, NodeStatus, Term } from "@quorate/wire";
import { padOrTruncate, printable, widthOf } from "../text/format.ts";
import type { Paint } from "../text/paint.ts";
import { wrapWords } from "../text/sentences.ts";

export interface RaftState {
  /** `silent`: it may be running, but these are its last known values. */
  readonly process: "running" | "silent" | "down";
  readonly persistent: PersistentState | null;
  /** Set if nothing shows that a dead node has kept its state, or can start again. */
  readonly diskProblem?: "deleted" | "unreadable" | undefined;
  /** For a node that is down, what it had last. Null if that is not known. */
  readonly volatile: VolatileState | null;
  /** Set if the running process began with a log from an earlier one. */
  readonly restart: Restart | null;
}

interface PersistentState {
  readonly currentTerm: Term;
  readonly votedFor: NodeId | null;
  readonly firstLogIndex: LogIndex;
  readonly lastLogIndex: LogIndex;
  readonly snapshotIndex: LogIndex;
  /** Set if the entries after it are not on the disk yet. */
  readonly durableIndex?: LogIndex;
  /** Set if it was read from the disk. */
  readonly savedCommitIndex?: LogIndex;
}

export interface VolatileState {
  readonly role: NodeStatus["role"];
  readonly commitIndex: LogIndex;
  readonly lastApplied: LogIndex;
  readonly peers: readonly {
    readonly id: NodeId;
    readonly nextIndex: LogIndex | null;
    readonly matchIndex: LogIndex | null;
  }[];
}

/** What a process began with. */
export interface Restart {
  readonly lastLogIndex: LogIndex;
  readonly commitIndex: LogIndex;
  readonly snapshotIndex: LogIndex;
}

/** A heading, and rows that begin with a variable's name. */
interface Block {
  readonly heading: string;
  readonly rows: readonly (readonly string[])[];
}

const INDENT = 1;
const BLOCK_GAP = 3;

/** The three kinds of state, side by side as far as they fit, and how lost state comes back. */
export function raftStateLines(state: RaftState, columns: number, paint: Paint): string[] {
  const bands: string[][][] = [];
  let freeColumns = 0;
  for (const block of [diskBlock(state), memoryBlock(state), leaderBlock(state)]) {
    const lines = blockLines(block);
    const width = widthOf(lines[0] ?? "");
    if (width > freeColumns) {
      bands.push([]);
      freeColumns = columns - INDENT;
    }
    bands.at(-1)?.push(lines);
    freeColumns -= width + BLOCK_GAP;
  }
  const sentence = wrapWords(recoverySentence(state), { columns: columns - 2 * INDENT, rows: 3 });
  return [...bands.flatMap((band) => bandLines(band, paint)), ...sentence].map(
    (line) => " ".repeat(INDENT) + line,
  );
}

function bandLines(blocks: readonly (readonly string[])[], paint: Paint): string[] {
  const height = Math.max(...blocks.map(({ length }) => length));
  return Array.from({ length: height }, (_, row) => {
    const parts = blocks.map((lines) => padOrTruncate(lines[row] ?? "", widthOf(lines[0] ?? "")));
    return paint.tone(row === 0 ? "bold" : "plain", parts.join(" ".repeat(BLOCK_GAP)).trimEnd());
  });
}

/** Lines of equal width. */
function blockLines({ heading, rows }: Block): string[] {
  const texts = rows.map((cells) => cells.map(printable));
  const widthAt = (at: number) => Math.max(...texts.map((cells) => widthOf(cells[at] ?? "")));
  const lines = [
    heading,
    ...texts.map((cells) => cells.map((cell, at) => padOrTruncate(cell, widthAt(at))).join(" ")),
  ];
  const width = Math.max(...lines.map(widthOf));
  return lines.map((line) => padOrTruncate(line, width));
}

function diskBlock({ process, persistent, diskProblem }: RaftState): Block {
  const heading = {
    running: "ON DISK",
    silent: "ON DISK: last seen",
    down: `ON DISK: ${diskProblem ?? "kept"}`,
  }[process];
  if (persistent === null) {
    return { heading, rows: ["currentTerm", "votedFor", "log"].map((name) => [name, "?"]) };
  }
  const { currentTerm, votedFor, firstLogIndex, snapshotIndex } = persistent;
  const lastIndex = persistent.durableIndex ?? persistent.lastLogIndex;
  const rows = [
    ["currentTerm", String(currentTerm)],
    ["votedFor", votedFor ?? "nobody"],
    ["log", lastIndex < firstLogIndex ? "empty" : `${firstLogIndex}–${lastIndex}`],
    ...(snapshotIndex === 0 ? [] : [["snapshot", `1–${snapshotIndex}`]]),
  ];
  return { heading, rows };
}

function memoryBlock({ process, volatile, restart }: RaftState): Block {
  const heading = {
    running: restart === null ? "IN MEMORY" : "IN MEMORY: rebuilt",
    silent: "IN MEMORY: last seen",
    down: "IN MEMORY: lost",
  }[process];
  const row = (name: string, value: string | number | undefined, atStart?: number): string[] => {
    if (value === undefined) return [name, process === "down" ? "lost" : "?"];
    if (process === "down") return [name, `was ${value}`];
    return [name, (atStart ?? value) === value ? String(value) : `${atStart} → ${value}`];
  };
  const rows = [
    row("commitIndex", volatile?.commitIndex, restart?.commitIndex),
    row("lastApplied", volatile?.lastApplied, restart?.snapshotIndex),
    row("role", volatile?.role === "preCandidate" ? "pre-candidate" : volatile?.role),
  ];
  return { heading, rows };
}

function leaderBlock({ process, volatile }: RaftState): Block {
  const mayHaveLed = volatile === null || volatile.role === "leader";
  const heading = process === "down" && mayHaveLed ? "ONLY AS LEADER: lost" : "ONLY AS LEADER";
  const peers = volatile?.role === "leader" ? volatile.peers : [];
  if (peers.length === 0) {
    const value = volatile === null ? "?" : "-";
    return { heading, rows: ["nextIndex", "matchIndex"].map((name) => [name, value]) };
  }
  const rows = [
    ["nextIndex", ...peers.map(({ nextIndex }) => String(nextIndex ?? "-"))],
    ["matchIndex", ...peers.map(({ matchIndex }) => String(matchIndex ?? "-"))],
    [process === "down" ? "were for" : "for", ...peers.map(({ id }) => id)],
  ];
  return { heading, rows };
}

function recoverySentence(state: RaftState): string[] {
  const { process, persistent, diskProblem, volatile, restart } = state;
  if (diskProblem !== undefined) return [];
  if (process === "down") {
    const saved = persistent?.savedCommitIndex;
    return [
      `It will restart as a follower, apply its log again up to the commitIndex that Quorate also saves${saved === undefined ? "" : ` (${saved})`}, and learn the rest from the leader.`,
    ];
  }
  if (restart === null || volatile === null) return [];
  const verb = volatile.lastApplied < restart.commitIndex ? "applies" : "applied";
  const progress =
    volatile.commitIndex > restart.commitIndex
      ? `A leader has since raised it to ${volatile.commitIndex}.`
      : "It has learned of no later commit yet.";
  return [
    `It restarted with its log up to ${restart.lastLogIndex}, and ${verb} it again up to the saved commitIndex ${restart.commitIndex}. ${progress}`,
  ];
}
