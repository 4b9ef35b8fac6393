import { describeFault, type NodeStatus } from "@quorate/wire";
import { bytes, milliseconds, span } from "../format.ts";
import type { ClusterView } from "../select.ts";
import { grid, note } from "../widgets/grid.ts";
import { conditionWords } from "../widgets/node-table.ts";
import type { Paint } from "../widgets/paint.ts";
import { rule } from "../widgets/rule.ts";
import { entryLines } from "./log-page.ts";
import type { ScreenModel, ScreenSize } from "./overview.ts";

const ENTRIES_MIN_ROWS = 4;

/** One node: its roles, disk, process and peers, and its entries. */
export function nodePage(
  model: ScreenModel,
  { columns, rows }: ScreenSize,
  paint: Paint,
): string[] {
  const { selected, view } = model;
  if (selected === null) return [];
  const { id, status, isStale } = selected;
  const title = rule(
    `${id}  ${conditionWords(selected, true)}${isStale ? ", last known state" : ""}`,
    "Esc back",
    columns,
    paint,
  );
  if (status === null) return [title, note(selected.note ?? "no status received", columns)];
  const about = facts(status, view).map((text) => note(text, columns));
  const peers = grid(peerRows(status), columns, paint);
  // If the page does not fit, scrolling the entries hides the facts.
  const isTight = 1 + about.length + peers.length + ENTRIES_MIN_ROWS > rows;
  const top = [title, ...(isTight && model.ui.anchor !== null ? [] : about), ...peers];
  return [...top, ...entryLines(model, { columns, rows: rows - top.length }, paint)];
}

function facts(status: NodeStatus, { timeline, nowMs }: ClusterView): string[] {
  const stints = timeline.stints.filter(({ id }) => id === status.nodeId);
  const roles = stints.map(
    ({ role, term, atMs }, at) =>
      `${role}${term === null ? "" : ` T${term}`} ${span((stints[at + 1]?.atMs ?? nowMs) - atMs)}`,
  );
  const snapshot =
    status.snapshotIndex === 0
      ? "no snapshot"
      : `snapshot at ${status.snapshotIndex} (${bytes(status.snapshotBytes)})`;
  return [
    `roles   ${roles.toReversed().join(" ← ")}`,
    `log     ${status.firstLogIndex}–${status.lastLogIndex} · stored ${status.durableIndex} · committed ${status.commitIndex} · applied ${status.lastApplied} · voted for ${status.votedFor ?? "nobody"}`,
    `disk    ${status.storageState} · ${bytes(status.storageBytes)} · sync p99 ${milliseconds(status.persistP99Ms)} ms · ${snapshot} · ${status.dataDirectory}`,
    `process pid ${status.pid} · up ${span(status.uptimeMs)} · ${bytes(status.residentBytes)} · v${status.softwareVersion} · ${status.address}`,
    ...(status.aimedFaults ?? []).map((fault) => `fault   ${describeFault(fault)}`),
  ];
}

function peerRows({ peers }: NodeStatus): (string | number | null)[][] {
  const rows = peers.map((peer) => {
    const { id, matchIndex, nextIndex, inFlightEntries, snapshotOffset, snapshotBytes } = peer;
    const sent =
      snapshotBytes === null
        ? ""
        : ` ${Math.floor((100 * (snapshotOffset ?? 0)) / snapshotBytes)} %`;
    const state =
      peer.refusal ?? (peer.connected ? (peer.replication ?? "connected") + sent : "disconnected");
    return [
      id,
      matchIndex,
      nextIndex,
      inFlightEntries,
      milliseconds(peer.roundTripMs),
      peer.lastContactMs,
      state,
    ];
  });
  return [["PEER", "MATCH", "NEXT", "INFLIGHT", "RTT ms", "CONTACT ms", "STATE"], ...rows];
}
