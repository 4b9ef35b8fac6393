/* The selected node's entries: from the node, from its disk if it is down, or as last seen. */
import type { DescribedEntry, EntryId } from "@quorate/wire";
import { reportedTermAt } from "../../cluster/health/node-health.ts";
import { diskStateOf, knownLogOf } from "../../dash-state/known-log.ts";
import { isRoutine } from "../../dash-state/recent-entries.ts";
import type { ClusterView, NodeRow } from "../../dash-state/select.ts";
import { fateOf } from "../log-grid/entry-fate.ts";
import { contentsOf, entryTermAt } from "../log-grid/logs.ts";
import { printable } from "../text/format.ts";
import type { Paint } from "../text/paint.ts";
import { wrapWords } from "../text/sentences.ts";
import {
  type EntryColumns,
  entryTable,
  isSameRun,
  type ListedEntry,
} from "../widgets/entry-table.ts";
import { noteLine, panel } from "../widgets/layout.ts";
import { contentsUnavailableReason, type ScreenModel, type ScreenSize } from "./model.ts";

/** How many entries are listed of a node whose disk cannot be read. */
const LAST_SEEN_ENTRIES_MAX = 200;

/** The entries of the selected node, the newest at the bottom. */
export function entriesPanel(
  model: ScreenModel,
  size: ScreenSize,
  paint: Paint,
): readonly string[] {
  const { selected } = model;
  const title = `Entries of ${selected?.id ?? "-"}${selected === null ? "" : sourceOf(selected)}`;
  return panel({ title, caption: "↑↓ scroll, Tab next node" }, size, paint, (inner) =>
    selected === null ? [] : entryLines(model, selected, inner, paint),
  );
}

function sourceOf(row: NodeRow): string {
  if (!row.isStale || knownLogOf(row) === null) return "";
  return diskStateOf(row) === null ? ", as last seen" : ", from its disk";
}

function entryLines(model: ScreenModel, row: NodeRow, size: ScreenSize, paint: Paint): string[] {
  const { view, ui } = model;
  const emptyReason = row.isStale ? null : contentsUnavailableReason(model);
  if (emptyReason !== null) return [noteLine(emptyReason, size.columns)];
  const notice = row.isStale ? diskNotice(row, model) : null;
  const noticeLines = wrapWords(notice === null ? [] : [printable(notice)], {
    columns: size.columns - 3,
    rows: 2,
  }).map((line) => paint.tone("warning", `  ${line}`));
  if (knownLogOf(row) === null) return noticeLines;
  const entries = knownEntries(model, row).filter(
    ({ index }) => index <= (ui.scrollAnchor ?? Infinity),
  );
  const columns = row.isStale ? fateColumn(row, view) : holderColumns(row, view);
  const rows = size.rows - noticeLines.length;
  return [...noticeLines, ...entryTable(entries, columns, { ...size, rows }, paint)];
}

/** Why the entries of an unavailable node are not those on its disk, or not all of them. */
function diskNotice(row: NodeRow, { permissions, ui }: ScreenModel): string | null {
  const { disk, localNode, condition } = row;
  if (disk !== null) {
    if ("problem" in disk) return `cannot read its disk: ${disk.problem}`;
    const { damage, entries, firstLogIndex } = disk.state;
    if (damage !== null) return `its log is damaged, and only this part is intact: ${damage}`;
    const firstReadIndex = entries[0]?.index ?? 0;
    return firstReadIndex > firstLogIndex && ui.scrollAnchor === firstReadIndex
      ? "quorate data inspect --entries N lists the earlier entries"
      : null;
  }
  if (permissions.isReplay === true) return "a recording contains no keys or values";
  if (condition === "waiting") return "it has no log yet";
  if (localNode === null) return "its disk is out of reach: quorate up did not start it here";
  if (localNode.state !== "stopped") return "it does not reply, and its disk is in use";
  return ui.frozenMoment === null ? "reading its disk …" : "its disk had not been read yet";
}

/** All entries of the node that the dashboard knows, in ascending order. There may be gaps. */
function knownEntries(model: ScreenModel, row: NodeRow): ListedEntry[] {
  const entries = row.isStale
    ? (diskStateOf(row)?.entries ?? lastSeenEntries(row, model.view))
    : fetchedEntries(model, row);
  return entries.map((entry) => ({ ...entry, isRoutine: isRoutine(entry) }));
}

function lastSeenEntries(row: NodeRow, { logScale }: ClusterView): DescribedEntry[] {
  const { status } = row;
  if (status === null) return [];
  return Array.from({ length: LAST_SEEN_ENTRIES_MAX }, (_, at) => {
    const index = status.lastLogIndex - LAST_SEEN_ENTRIES_MAX + 1 + at;
    const term = entryTermAt(status, index, logScale);
    if (term === null) return [];
    return contentsOf({ index, term }, logScale) ?? { index, term, kind: "", text: "?" };
  }).flat();
}

/** The entries that were fetched from the node, and the leader's that it is known to hold. */
function fetchedEntries({ lookups, view, ui }: ScreenModel, { status }: NodeRow): DescribedEntry[] {
  const isHeld = ({ index, term }: EntryId): boolean =>
    status !== null && entryTermAt(status, index, view.logScale) === term;
  // Entries are always fetched from the live node. If the screen shows a past moment, keep only the
  // entries that were in the node's log then.
  const own = (lookups.entries ?? []).filter((entry) => ui.frozenMoment === null || isHeld(entry));
  const all = [...view.logScale.entries.values().filter(isHeld), ...own];
  const byIndex = new Map(all.map((entry) => [entry.index, entry]));
  return [...byIndex.values()].toSorted((a, b) => a.index - b.index);
}

function holderColumns({ status }: NodeRow, { rows, logScale }: ClusterView): EntryColumns {
  const logs = rows.map((row) => ({ id: row.id, log: knownLogOf(row) }));
  const holdersOf = ({ index, term }: EntryId): string =>
    logs
      .filter(({ log }) => log !== null && entryTermAt(log, index, logScale) === term)
      .map(({ id }) => id)
      .join(" ");
  return {
    headings: ["COMMITTED", "NODES"],
    cellsOf: (entry) => [
      entry.index <= (status?.commitIndex ?? 0) ? "yes" : "no",
      holdersOf(entry),
    ],
  };
}

function fateColumn(row: NodeRow, { logScale: { leader } }: ClusterView): EntryColumns {
  const commitIndex = knownLogOf(row)?.commitIndex ?? 0;
  const leaderLog =
    leader === null
      ? null
      : {
          term: leader.currentTerm,
          lastIndex: leader.lastLogIndex,
          commitIndex: leader.commitIndex,
          termAt: (index: number) => reportedTermAt(leader, index),
        };
  return {
    headings: [leader === null ? "FATE" : `COMPARED WITH ${leader.nodeId}`],
    cellsOf: (entry) => [fateOf(entry, commitIndex, leaderLog)],
  };
}

/** The scroll position `steps` rows further down. Null at the end, where the list follows the log. */
export function scrollEntries(model: ScreenModel, steps: number): number | null {
  const { selected, ui } = model;
  const log = selected === null ? null : knownLogOf(selected);
  if (selected === null || log === null) return null;
  const entries = knownEntries(model, selected);
  const byIndex = new Map(entries.map((entry) => [entry.index, entry]));
  const continuesRun = (index: number) => isSameRun(byIndex.get(index), byIndex.get(index + 1));
  let index = ui.scrollAnchor ?? log.lastLogIndex;
  if (!Number.isFinite(steps)) index += steps;
  for (let step = 0; Number.isFinite(steps) && step < Math.abs(steps); step += 1) {
    do index += Math.sign(steps);
    while (continuesRun(index));
  }
  // A running node is asked for earlier entries.
  const firstIndex = (selected.isStale ? entries[0]?.index : undefined) ?? log.firstLogIndex;
  return index >= log.lastLogIndex ? null : Math.max(firstIndex, index);
}
