import { describeFault, type NodeStatus } from "@quorate/wire";
import { compactBytes, compactLatency, compactDuration } from "../text/format.ts";
import type { ClusterView } from "../../dash-state/select.ts";
import { FRAME_ROWS, tableLines, noteLine, panel } from "../widgets/layout.ts";
import { formatNodeCondition } from "../widgets/node-table.ts";
import type { Paint } from "../text/paint.ts";
import { entriesPanel } from "./log-page.ts";
import type { ScreenModel, ScreenSize } from "./model.ts";

const LOG_PANEL_MIN_ROWS = FRAME_ROWS + 2;
const LABEL_COLUMNS = 10;

/**
 * Renders the dashboard's page for the selected node: its role history, disk, process, peers and
 * log entries.
 */
export function nodePage(
  model: ScreenModel,
  { columns, rows }: ScreenSize,
  paint: Paint,
): readonly string[] {
  const { selected, view } = model;
  if (selected === null) return [];
  const { id, status, isStale } = selected;
  const heading = {
    title: `${id}  ${formatNodeCondition(selected, true)}${isStale ? ", last known state" : ""}`,
    caption: "Esc back",
  };
  if (status === null) {
    return panel(heading, { columns, rows }, paint, (contentSize) => [
      noteLine(selected.unavailabilityNote ?? "no status received", contentSize.columns),
    ]);
  }
  const details = [
    ...detailLines(status, view),
    ...(selected.unavailabilityNote === null ? [] : [`contact ${selected.unavailabilityNote}`]),
  ]
    .map((text) => noteLine(` ${text}`, columns - 2))
    .map((line) => paint.tone("dim", line.slice(0, LABEL_COLUMNS)) + line.slice(LABEL_COLUMNS));
  const peerTableLines = tableLines(peerRows(status), columns - 2, paint);
  const spareRows = rows - FRAME_ROWS - details.length - peerTableLines.length - LOG_PANEL_MIN_ROWS;
  // If the page does not fit, hide the node's details while the user scrolls the entries.
  const lines = [
    ...(spareRows < 0 && model.ui.scrollAnchor !== null ? [] : details),
    ...(spareRows > 2 ? [""] : []),
    ...peerTableLines,
  ];
  const topPanelRows = Math.min(rows, lines.length + FRAME_ROWS);
  return [
    ...panel(heading, { columns, rows: topPanelRows }, paint, () => lines),
    ...entriesPanel(model, { columns, rows: rows - topPanelRows }, paint),
  ];
}

/**
 * The lines about the node's roles, log, disk and process, plus one line for each fault that was
 * injected into the node.
 */
function detailLines(status: NodeStatus, { timeline, nowMs }: ClusterView): string[] {
  const periods = timeline.rolePeriods.filter(({ id }) => id === status.nodeId);
  const roles = periods.map(
    ({ role, term, atMs }, periodIndex) =>
      `${role === "preCandidate" ? "pre-candidate" : role}${term === null ? "" : ` T${term}`} ${compactDuration((periods[periodIndex + 1]?.atMs ?? nowMs) - atMs)}`,
  );
  const snapshot =
    status.snapshotIndex === 0
      ? "no snapshot"
      : `snapshot at ${status.snapshotIndex} (${compactBytes(status.snapshotBytes)})`;
  return [
    `roles   ${roles.toReversed().join(" ← ")}`,
    `log     ${status.firstLogIndex}–${status.lastLogIndex} · stored ${status.durableIndex} · committed ${status.commitIndex} · applied ${status.lastApplied} · voted for ${status.votedFor ?? "nobody"}`,
    `disk    ${status.storageState} · ${compactBytes(status.storageBytes)} · sync p99 ${compactLatency(status.persistP99Ms)} ms · ${snapshot} · ${status.dataDirectory}`,
    `process pid ${status.pid} · up ${compactDuration(status.uptimeMs)} · ${compactBytes(status.residentBytes)} · v${status.softwareVersion} · ${status.address}`,
    ...(status.aimedFaults ?? []).map((fault) => `fault   ${describeFault(fault)}`),
  ];
}

function peerRows({ peers }: NodeStatus): (string | number | null)[][] {
  const rows = peers.map((peer) => {
    const { id, matchIndex, nextIndex, inFlightEntries, snapshotOffset, snapshotBytes } = peer;
    const snapshotPercent =
      snapshotBytes === null
        ? ""
        : ` ${Math.floor((100 * (snapshotOffset ?? 0)) / snapshotBytes)} %`;
    const state =
      peer.refusal ??
      (peer.connected ? (peer.replication ?? "connected") + snapshotPercent : "disconnected");
    return [
      id,
      matchIndex,
      nextIndex,
      inFlightEntries,
      compactLatency(peer.roundTripMs),
      peer.lastContactMs,
      state,
    ];
  });
  return [["PEER", "MATCH", "NEXT", "INFLIGHT", "RTT ms", "CONTACT ms", "STATE"], ...rows];
}
