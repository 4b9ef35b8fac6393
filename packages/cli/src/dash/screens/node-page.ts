import { describeFault, type NodeStatus, type PeerStatus } from "@quorate/wire";
import { diskStateOf } from "../../dash-state/known-log.ts";
import type { ClusterView, NodeRow } from "../../dash-state/select.ts";
import { backdateFirstRolePeriods } from "../../dash-state/timeline.ts";
import { compactBytes, compactLatency, compactDuration, printable } from "../text/format.ts";
import type { Paint } from "../text/paint.ts";
import { wrapWords } from "../text/sentences.ts";
import { FRAME_ROWS, noteLine, panel } from "../widgets/layout.ts";
import { formatNodeCondition } from "../widgets/node-table.ts";
import { type RaftState, raftStateLines, type Restart } from "../widgets/raft-state.ts";
import { entriesPanel } from "./entries-panel.ts";
import type { ScreenModel, ScreenSize } from "./model.ts";

const ENTRIES_PANEL_MIN_ROWS = FRAME_ROWS + 2;
const LABEL_COLUMNS = 9;

/** Renders the dashboard's page for the selected node: its Raft state, its process and its entries. */
export function nodePage(
  model: ScreenModel,
  { columns, rows }: ScreenSize,
  paint: Paint,
): readonly string[] {
  const { selected, view } = model;
  if (selected === null) return [];
  const heading = { title: titleOf(selected), caption: "Esc back" };
  if (selected.condition === "waiting") {
    const text = printable(model.rewriteCommands(selected.unavailabilityNote ?? ""));
    return panel(heading, { columns, rows }, paint, (inner) =>
      wrapWords([text], { ...inner, columns: inner.columns - 2 }).map((line) => ` ${line}`),
    );
  }
  const state = raftStateLines(raftStateOf(selected, view), columns - 2, paint);
  const details = [...roleLines(selected, view), ...detailLines(selected)]
    .map((text) => noteLine(text, columns - 2))
    .map((line) => paint.tone("dim", line.slice(0, LABEL_COLUMNS)) + line.slice(LABEL_COLUMNS));
  const lines = [...state, ...details];
  // If the page does not fit, the entries get their room while the user scrolls them.
  const reservedRows = model.ui.scrollAnchor === null ? 0 : ENTRIES_PANEL_MIN_ROWS;
  const topPanelRows = Math.min(rows - reservedRows, lines.length + FRAME_ROWS);
  return [
    ...panel(heading, { columns, rows: topPanelRows }, paint, () => lines),
    ...entriesPanel(model, { columns, rows: rows - topPanelRows }, paint),
  ];
}

function titleOf(row: NodeRow): string {
  const isLastSeen = row.isStale && row.status !== null && diskStateOf(row) === null;
  return `${row.id}  ${formatNodeCondition(row, true)}${isLastSeen ? ", as last seen" : ""}`;
}

function raftStateOf(row: NodeRow, view: ClusterView): RaftState {
  const { status, isStale, condition, localNode } = row;
  if (!isStale) {
    return {
      process: "running",
      persistent: status,
      volatile: status,
      restart: restartOf(row, view),
    };
  }
  const disk = diskStateOf(row);
  const lastSeen = localNode?.dataLost === true ? null : status;
  return {
    process: condition === "down" ? "down" : "silent",
    persistent: disk === null ? lastSeen : { ...disk, savedCommitIndex: disk.commitIndex },
    diskProblem: diskProblemOf(row),
    volatile: status,
    restart: null,
  };
}

function diskProblemOf({ localNode, disk }: NodeRow): RaftState["diskProblem"] {
  if (localNode?.dataLost === true) return "deleted";
  return disk !== null && "problem" in disk ? "unreadable" : undefined;
}

/** From the event with which the process began. Null if that is gone, or its disk was empty. */
function restartOf({ status }: NodeRow, { feed }: ClusterView): Restart | null {
  const started = feed.findLast(
    ({ kind, event }) => kind === "started" && event?.details["bootId"] === status?.bootId,
  );
  const { lastLogIndex, commitIndex, snapshotIndex } = started?.event?.details ?? {};
  if (typeof lastLogIndex !== "number" || lastLogIndex === 0) return null;
  return typeof commitIndex === "number" && typeof snapshotIndex === "number"
    ? { lastLogIndex, commitIndex, snapshotIndex }
    : null;
}

/** The roles that the dashboard has seen the node in, the latest first. */
function roleLines({ id }: NodeRow, { timeline, feed, nowMs }: ClusterView): string[] {
  const { rolePeriods } = backdateFirstRolePeriods(timeline, feed);
  const periods = rolePeriods.filter((period) => period.id === id);
  const texts = periods.map(({ role, term, atMs }, at) => {
    const name = role === "preCandidate" ? "pre-candidate" : role;
    const duration = compactDuration((periods[at + 1]?.atMs ?? nowMs) - atMs);
    return term === null ? `${name} ${duration}` : `${name} T${term} ${duration}`;
  });
  return texts.length === 0 ? [] : [`roles   ${texts.toReversed().join(" ← ")}`];
}

/** The lines about a node's disk, process and peers, and one for each fault injected into it. */
function detailLines({ status, isStale, unavailabilityNote }: NodeRow): string[] {
  if (isStale || status === null) {
    return unavailabilityNote === null ? [] : [`contact ${unavailabilityNote}`];
  }
  const snapshot =
    status.snapshotIndex === 0 ? "no snapshot" : `snapshot ${compactBytes(status.snapshotBytes)}`;
  return [
    `disk    ${status.storageState} · ${compactBytes(status.storageBytes)} · sync p99 ${compactLatency(status.persistP99Ms)} ms · ${snapshot} · ${status.dataDirectory}`,
    `process pid ${status.pid} · up ${compactDuration(status.uptimeMs)} · ${compactBytes(status.residentBytes)} · v${status.softwareVersion} · ${status.address}`,
    ...peerLines(status),
    ...(status.aimedFaults ?? []).map((fault) => `fault   ${describeFault(fault)}`),
  ];
}

/** One line for the peers that are well, and one for each other peer. */
function peerLines({ peers }: NodeStatus): string[] {
  const well = peers.filter((peer) => troubleOf(peer) === null);
  const roundTrips = well.map(({ id, roundTripMs }) => `${id} ${compactLatency(roundTripMs)} ms`);
  // Last, so that a narrow screen cuts these.
  const figures = [
    ...listFigures(
      "in flight",
      well.map(({ inFlightEntries }) => inFlightEntries),
    ),
    ...contactsOf(well),
  ];
  const byTrouble = Map.groupBy(peers, troubleOf);
  return [
    ...(roundTrips.length === 0 ? [] : [`peers   ${[...roundTrips, ...figures].join(" · ")}`]),
    ...[...byTrouble].flatMap(([trouble, group]) =>
      trouble === null
        ? []
        : [`peers   ${group.map(({ id }) => id).join(" ")}: ${trouble}`, ...contactsOf(group)].join(
            " · ",
          ),
    ),
  ];
}

function contactsOf(peers: readonly PeerStatus[]): string[] {
  return listFigures(
    "ms since contact",
    peers.map(({ lastContactMs }) => lastContactMs),
  );
}

/** One figure for each peer, in their order. Nothing if the node knows none. */
function listFigures(label: string, figures: readonly (number | null)[]): string[] {
  if (figures.every((figure) => figure === null)) return [];
  const texts = figures.map((figure) => (figure === null ? "-" : Math.round(figure)));
  return [`${label}: ${texts.join(" ")}`];
}

function troubleOf(peer: PeerStatus): string | null {
  const { refusal, connected, replication, snapshotOffset, snapshotBytes } = peer;
  if (refusal !== null) return refusal;
  if (!connected) return "disconnected";
  if (snapshotBytes !== null) {
    return `snapshot ${Math.floor((100 * (snapshotOffset ?? 0)) / snapshotBytes)} %`;
  }
  return replication === "replicate" ? null : replication;
}
