/* Decides what the demo load's key does. Pure. */
import { changesRefused, type Permissions } from "./actions.ts";
import { LOAD_PREFIX, LOAD_RATE } from "./demo-load.ts";
import type { ClusterView } from "../../dash-state/select.ts";
import type { UiState } from "./ui-state.ts";

interface LoadFacts {
  readonly ui: UiState;
  readonly view: ClusterView;
  readonly permissions: Permissions;
}

/** Why the key is disabled, or null. A running load can always be stopped. */
export function loadRefused({ ui, view, permissions }: LoadFacts): string | null {
  if (ui.isLoadRunning) return null;
  const refused = changesRefused(permissions);
  if (refused !== null) return refused;
  if (!permissions.hasLocalActions) {
    return "the demo load runs only on a cluster started on this machine by quorate up";
  }
  // Otherwise another cluster may be listening on its ports.
  const isUp = view.rows.some(({ local }) => local?.state === "running");
  return isUp ? null : "the demo load needs a running node; r starts the selected one";
}

export function toggleLoad(facts: LoadFacts): Partial<UiState> {
  const why = loadRefused(facts);
  if (why !== null) return { message: { severity: "warning", text: why } };
  const isLoadRunning = !facts.ui.isLoadRunning;
  const text = isLoadRunning
    ? `up to ${LOAD_RATE} writes and reads per second under ${LOAD_PREFIX}`
    : "demo load stopped; its keys end with their lease";
  return { isLoadRunning, message: { severity: "info", text } };
}
