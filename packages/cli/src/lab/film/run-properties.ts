import { FiveProperties, type Violations } from "@quorate/node/playback";
import type { LogEntry } from "@quorate/wire";
import { isIdleHeartbeat } from "../../dash/live/activity.ts";
import type { TraceTailer } from "../../dash/live/trace-tailer.ts";
import { causalOrder } from "../../playback/causal-order.ts";
import type { LoggedEntry } from "../../playback/node-detail.ts";

/** Checks Raft's five properties on all recorded events, also those that the film leaves out. */
export function findViolations({ eventsByNode, entryAt }: TraceTailer): Violations {
  const properties = new FiveProperties();
  // Traces hold no commands, so entries are compared by the text that their nodes reported.
  const withContent = ({ nodeId, index, term, kind }: LoggedEntry): LogEntry => ({
    index,
    term,
    kind: kind === "command" || kind === "noop" ? kind : "configuration",
    data: Buffer.from(entryAt(index, term, nodeId)?.text ?? ""),
  });
  for (const { event } of causalOrder(eventsByNode, []).order) {
    const { nodeId, after, detail } = event;
    if (detail === undefined) throw new Error(`the trace of ${nodeId} cannot be replayed`);
    if (isIdleHeartbeat(event)) continue;
    const { log, snapshot, commitIndex, lastApplied } = detail;
    properties.observe({
      nodeId,
      role: after.role,
      currentTerm: after.term,
      commitIndex,
      lastApplied,
      baseIndex: log[0] === undefined ? (snapshot?.index ?? 0) : log[0].index - 1,
      log: log.map(withContent),
    });
  }
  return properties.violations;
}
