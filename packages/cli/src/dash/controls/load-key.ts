/* Handles the keyboard shortcut that starts and stops the demo load. Pure. */
import { whyChangesDisabled } from "./actions.ts";
import { LOAD_PREFIX, LOAD_WRITES_PER_SECOND } from "./demo-load.ts";
import type { UiState } from "./ui-state.ts";
import type { ShortcutContext } from "./cluster-actions.ts";
import { scaleIfSlow } from "../../connection/connection-settings.ts";

/** Why the demo load cannot be toggled now, or null if it can. A running load can always be stopped. */
export function checkLoadAllowed({ ui, view, permissions }: ShortcutContext): string | null {
  if (ui.isDemoLoadRunning) return null;
  const reason = whyChangesDisabled(permissions);
  if (reason !== null) return reason;
  if (!permissions.hasLocalActions) {
    return "the demo load needs a cluster from quorate up; quorate bench loads any other";
  }
  // Require a running local node: if all are down, another cluster may be listening on their ports.
  const isUp = view.rows.some(({ localNode }) => localNode?.state === "running");
  return isUp ? null : "the demo load needs a running node; r starts the selected one";
}

export function toggleLoad(context: ShortcutContext): Partial<UiState> {
  const why = checkLoadAllowed(context);
  if (why !== null) return { message: { severity: "warning", text: why } };
  const isDemoLoadRunning = !context.ui.isDemoLoadRunning;
  const text = isDemoLoadRunning
    ? `up to ${LOAD_WRITES_PER_SECOND / scaleIfSlow(1)} writes and reads per second under ${LOAD_PREFIX}`
    : "demo load stopped; its keys end with their lease";
  return { isDemoLoadRunning, message: { severity: "info", text } };
}
