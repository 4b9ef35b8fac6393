import { type QuorateClient, RequestError } from "@quorate/client/lib";
import { scaleIfSlow } from "../../connection/connection-settings.ts";
import type { ClusterView } from "../../dash-state/select.ts";
import { compactLatency, truncateStart } from "../text/format.ts";
import type { StatusMessage } from "./ui-state.ts";

/** The timeout for a write that the user enters at the dashboard's prompt. */
const WRITE_TIMEOUT_MS = 5_000;

/** With a longer key, the reason for a failure would not fit in 80 columns. */
const KEY_MAX_COLUMNS = 16;

/** Writes one key and describes the outcome. Never rejects. */
export async function writeKey(
  client: QuorateClient,
  key: string,
  value: string,
  context: { readonly signal: AbortSignal; readonly currentView: () => ClusterView },
): Promise<StatusMessage> {
  const startedAt = performance.now();
  try {
    const { revision, index, term } = await client.put(key, value, {
      timeoutMs: scaleIfSlow(WRITE_TIMEOUT_MS),
      signal: context.signal,
    });
    const took = `${compactLatency(performance.now() - startedAt)} ms`;
    const logPosition = `revision ${revision}, entry ${index} of term ${term}`;
    return { severity: "good", text: `wrote ${key} (${logPosition}, ${took})` };
  } catch (error) {
    return writeFailureMessage(key, error, context.currentView());
  }
}

export function writeFailureMessage(key: string, error: unknown, view: ClusterView): StatusMessage {
  const shownKey = truncateStart(key, KEY_MAX_COLUMNS);
  const why = whyWriteFailed(error, view);
  return error instanceof RequestError && error.outcome === "unknown"
    ? { severity: "warning", text: `outcome unknown, ${shownKey} may still be written: ${why}` }
    : { severity: "bad", text: `${shownKey} was not written: ${why}` };
}

/** A client that gives up can only list its attempts. The dashboard sees what the cluster lacks. */
function whyWriteFailed(error: unknown, { health, report }: ClusterView): string {
  if (!(error instanceof RequestError)) {
    return error instanceof Error ? error.message : String(error);
  }
  if (error.code === "proposalDropped") return "a later leader overwrote its entry";
  if (!["timeout", "noLeader", "unreachable"].includes(error.code)) return error.message;
  if (health === "noQuorum") {
    const { upVoterCount, voterCount, quorum } = report;
    return `no majority${upVoterCount < quorum ? `, ${upVoterCount}/${voterCount} up` : ""}`;
  }
  if (health === "unreachable") return "no node replies";
  return health === "noLeader" || error.code === "noLeader" ? "there is no leader" : error.message;
}
