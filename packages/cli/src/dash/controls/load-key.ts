/* Decides what the demo load's key does. Pure. */
import { changesRefused } from "./actions.ts";
import { LOAD_PREFIX, LOAD_RATE } from "./demo-load.ts";
import type { UiState } from "./ui-state.ts";
import type { Situation } from "./cluster-actions.ts";
import { paced } from "../../connection/connection-settings.ts";

/** Why the key is disabled, or null. A running load can always be stopped. */
export function loadRefused({ ui, view, permissions }: Situation): string | null {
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

export function toggleLoad(facts: Situation): Partial<UiState> {
  const why = loadRefused(facts);
  if (why !== null) return { message: { severity: "warning", text: why } };
  const isLoadRunning = !facts.ui.isLoadRunning;
  const text = isLoadRunning
    ? `up to ${LOAD_RATE / paced(1)} writes and reads per second under ${LOAD_PREFIX}`
    : "demo load stopped; its keys end with their lease";
  return { isLoadRunning, message: { severity: "info", text } };
}
