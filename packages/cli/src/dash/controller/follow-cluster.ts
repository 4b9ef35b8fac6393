/*
 * Pure functions that reset the UI state when the node, key or cluster that it refers to no longer
 * exists.
 */
import type { ClusterState } from "../../dash-state/cluster-state.ts";
import type { UiState } from "../controls/ui-state.ts";

/**
 * Resets the UI state after the cluster was deleted and created again, since the old node names,
 * indexes and revisions no longer apply.
 */
export function afterRebuild(ui: UiState): UiState {
  return {
    ...cancelConfirmation(ui, "the cluster was rebuilt"),
    page: ui.page === "history" ? "keys" : ui.page === "compare" ? "nodes" : ui.page,
    scrollAnchor: null,
    selectedKey: null,
    markedMoment: null,
    partitionSides: new Map(),
    isDemoLoadRunning: false,
  };
}

/**
 * Selects the first node once all members are known, and again if the selected node has left the
 * cluster.
 */
export function withSelectedNode(ui: UiState, { report }: ClusterState): UiState {
  const { nodes, members } = report;
  const hasRow = (wanted: string | null): boolean => nodes.some(({ id }) => id === wanted);
  if (hasRow(ui.selectedId) || ui.frozenMoment !== null) return ui;
  if (members.length === 0 || !members.every(({ id }) => hasRow(id))) return ui;
  const selectedId = nodes[0]?.id ?? null;
  if (ui.selectedId === null) return { ...ui, selectedId };
  const page = ui.page === "node" ? "nodes" : ui.page;
  return { ...cancelConfirmation(ui, `${ui.selectedId} has left the cluster`), selectedId, page };
}

function cancelConfirmation(ui: UiState, why: string): UiState {
  if (ui.mode !== "confirm") return ui;
  const message = { severity: "warning", text: `cancelled: ${why}` } as const;
  return { ...ui, mode: "browse", confirmation: null, message };
}
