/* A node's page in a story: its Raft state and its entries at one step. */
import type { NodeId } from "@quorate/wire";
import { isAvailable, isBookkeepingEntry, leadersIn } from "../diagram/scene-facts.ts";
import type { Scene, SceneEntry, SceneNode } from "../diagram/scene.ts";
import { KIND_LABELS } from "../log-grid/cells.ts";
import { fateOf } from "../log-grid/entry-fate.ts";
import { logsFromScene } from "../log-grid/logs.ts";
import type { ScreenSize } from "../screens/model.ts";
import { printable } from "../text/format.ts";
import type { Paint } from "../text/paint.ts";
import { type EntryColumns, entryTable, type ListedEntry } from "../widgets/entry-table.ts";
import { FRAME_ROWS, panel } from "../widgets/layout.ts";
import { type RaftState, raftStateLines, type Restart } from "../widgets/raft-state.ts";

/** `earlier` holds the same node at the steps before this one, oldest first. */
export function storyNodePage(
  { scene, node, earlier }: { scene: Scene; node: SceneNode; earlier: readonly SceneNode[] },
  { columns, rows }: ScreenSize,
  paint: Paint,
): readonly string[] {
  const id = printable(node.id);
  const lines = raftStateLines(raftStateIn(node, earlier), columns - 2, paint);
  const topRows = Math.min(rows, lines.length + FRAME_ROWS);
  const heading = {
    title: isAvailable(node) ? id : `${id}, ${node.role}`,
    caption: "Tab next node, Esc back",
  };
  const entries = (node.internals?.log ?? []).map(listedEntry);
  return [
    ...panel(heading, { columns, rows: topRows }, paint, () => lines),
    ...panel({ title: `Entries of ${id}` }, { columns, rows: rows - topRows }, paint, (inner) =>
      entryTable(entries, fateColumn(scene, node), inner, paint),
    ),
  ];
}

/** The node after `id` in the scene. Null after the last one. */
export function nextNodeId({ nodes }: Scene, id: NodeId | null): NodeId | null {
  return nodes[nodes.findIndex((node) => node.id === id) + 1]?.id ?? null;
}

function isDown({ role }: SceneNode): boolean {
  return role === "killed" || role === "down";
}

export function raftStateIn(node: SceneNode, earlier: readonly SceneNode[]): RaftState {
  const process = isDown(node) ? "down" : isAvailable(node) ? "running" : "silent";
  const { term, lastIndex, commitIndex, internals } = node;
  const traced = internals?.traced;
  if (traced === undefined || term === null || lastIndex === null || commitIndex === null) {
    return { process, persistent: null, volatile: null, restart: null };
  }
  const snapshotIndex = internals?.snapshot?.index ?? 0;
  const persistent = {
    currentTerm: term,
    votedFor: traced.votedFor,
    firstLogIndex: snapshotIndex + 1,
    lastLogIndex: lastIndex,
    snapshotIndex,
  };
  const restart = process === "running" ? restartIn([...earlier, node]) : null;
  return { process, persistent, volatile: { ...traced, commitIndex }, restart };
}

function restartIn(steps: readonly SceneNode[]): Restart | null {
  const lastDownAt = steps.findLastIndex(isDown);
  const { traced, snapshot } = steps[lastDownAt + 1]?.internals ?? {};
  const start = traced?.start ?? null;
  if (lastDownAt < 0 || start === null) return null;
  return {
    lastLogIndex: start.lastIndex,
    commitIndex: start.commitIndex,
    snapshotIndex: Math.min(snapshot?.index ?? 0, start.commitIndex),
  };
}

function listedEntry(entry: SceneEntry): ListedEntry {
  const { index, term, commandText, kind } = entry;
  const text = commandText ?? (kind === undefined ? "bookkeeping" : (KIND_LABELS[kind] ?? ""));
  return { index, term, text, isRoutine: isBookkeepingEntry(entry) };
}

export function fateColumn(scene: Scene, node: SceneNode): EntryColumns {
  const leader = leadersIn(scene).find(({ role }) => role === "leader");
  const leaderLog = logsFromScene(scene)[0]?.leader ?? null;
  const commitIndex = node.commitIndex ?? 0;
  if (leader === node) {
    return {
      headings: ["COMMITTED"],
      cellsOf: ({ index }) => [index <= commitIndex ? "yes" : "no"],
    };
  }
  const compared =
    leaderLog === null ? null : { ...leaderLog, commitIndex: leader?.commitIndex ?? 0 };
  return {
    headings: [leader === undefined ? "FATE" : `COMPARED WITH ${leader.id}`],
    cellsOf: (entry) => [fateOf(entry, commitIndex, compared)],
  };
}
