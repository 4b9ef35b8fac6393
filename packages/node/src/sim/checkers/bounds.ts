import type { LogEntry, LogIndex, NodeId, RaftMessage } from "@quorate/wire";
import type { RaftConfig, RaftView } from "../../raft/index.ts";
import { requireInvariant } from "./invariant-violation.ts";

/** The limits that are set for a cluster. */
export type Bounds = Pick<
  RaftConfig,
  "appendEntriesMaxBytes" | "inFlightMaxMessages" | "inFlightMaxBytes" | "uncommittedMaxBytes"
>;

/** Of an entry, beside its data. */
const OVERHEAD_BYTES = 32;
/** One more entry than a limit allows always fits. Where none is known to be larger, it has so much. */
const ENTRY_MAX_BYTES = 4096;

/** One message holds as many entries as its limit allows, or a single one (Diss. §10.2.2). */
export function checkMessage(node: NodeId, message: RaftMessage, bounds: Bounds): void {
  if (message.type !== "AppendEntries" || message.entries.length < 2) return;
  const bytes = bytesOf(message.entries);
  requireInvariant(
    bytes <= bounds.appendEntriesMaxBytes,
    "Bounded Windows",
    () => `${node} sends ${bytes} bytes at once; ${bounds.appendEntriesMaxBytes} are the limit`,
  );
}

/**
 * What is on its way to a follower is bounded in messages and in bytes (Diss. §10.2.2). `largestBytes`: of
 * the largest entry that was sent so far.
 */
export function checkWindows(
  node: NodeId,
  { peers }: RaftView,
  bounds: Bounds,
  largestBytes = 0,
): void {
  const { inFlightMaxMessages, inFlightMaxBytes, appendEntriesMaxBytes } = bounds;
  const entryMaxBytes = Math.max(ENTRY_MAX_BYTES, largestBytes);
  const bytesMax = inFlightMaxBytes + Math.max(appendEntriesMaxBytes, entryMaxBytes);
  for (const { id, inFlightMessages, inFlightBytes } of peers) {
    requireInvariant(
      inFlightMessages <= inFlightMaxMessages && inFlightBytes <= bytesMax,
      "Bounded Windows",
      () =>
        `${inFlightMessages} messages of ${inFlightBytes} bytes are on their way from ${node} to ` +
        `${id}; ${inFlightMaxMessages} and ${bytesMax} are the limits`,
    );
  }
}

/** A leader takes no more commands than it may lose: `entryAt` tells what is not committed. */
export function checkUncommitted(
  node: NodeId,
  view: RaftView,
  bounds: Bounds,
  entryAt: (index: LogIndex) => LogEntry | null,
): void {
  let newestBytes: number | null = null;
  let bytes = 0;
  for (let index = view.lastLogIndex; index > view.commitIndex; index--) {
    const entry = entryAt(index);
    // What it found in its log, it did not take.
    if (entry?.term !== view.currentTerm || entry.kind === "noop") break;
    if (entry.kind !== "command") continue;
    bytes += bytesOf([entry]);
    newestBytes ??= bytesOf([entry]);
  }
  // A command of any size is taken while those before it are below the limit.
  const limit = bounds.uncommittedMaxBytes + (newestBytes ?? 0);
  requireInvariant(
    bytes < limit,
    "Bounded Windows",
    () => `${node} has taken ${bytes} bytes that are not committed; ${limit} are the limit`,
  );
}

/** Bytes that entries count for. */
export function bytesOf(entries: readonly LogEntry[]): number {
  return entries.reduce((sum, { data }) => sum + data.length + OVERHEAD_BYTES, 0);
}
