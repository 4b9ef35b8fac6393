import type { NodeId } from "@quorate/wire";
import { formatBytes } from "@quorate/wire/text";
import type { SnapshotName } from "../ports/snapshot-store.ts";
import type { SnapshotWork } from "../driver/driver-outcomes.ts";
import type { EventDraft } from "./event-text.ts";
import { formatDuration } from "./event-text.ts";

export function snapshotTaken(snapshot: SnapshotName, work: SnapshotWork): EventDraft {
  return {
    kind: "snapshotTaken",
    severity: "info",
    text: `took a snapshot at ${formatPosition(snapshot)}, ${formatCost(work)}`,
    details: detailsOf(snapshot, work),
  };
}

export function snapshotInstalled(snapshot: SnapshotName, work: SnapshotWork): EventDraft {
  return {
    kind: "snapshotInstalled",
    severity: "good",
    text: `installed the leader's snapshot at ${formatPosition(snapshot)}, ${formatCost(work)}`,
    details: detailsOf(snapshot, work),
  };
}

export function snapshotSending(
  to: NodeId,
  snapshot: SnapshotName,
  totalBytes: number,
): EventDraft {
  return {
    kind: "snapshotSending",
    severity: "info",
    text: `started sending ${to} the snapshot at ${formatPosition(snapshot)}, ${formatBytes(totalBytes, "binary")}`,
    details: {
      to,
      index: snapshot.lastIncludedIndex,
      term: snapshot.lastIncludedTerm,
      bytes: totalBytes,
    },
  };
}

export function snapshotDamaged(from: NodeId, snapshot: SnapshotName): EventDraft {
  return {
    kind: "snapshotDamaged",
    severity: "bad",
    text: `received a damaged snapshot from ${from} at ${formatPosition(snapshot)}; requested it again`,
    details: { from, index: snapshot.lastIncludedIndex, term: snapshot.lastIncludedTerm },
  };
}

export function snapshotRejected(snapshot: SnapshotName, failure: string): EventDraft {
  return {
    kind: "snapshotRejected",
    severity: "bad",
    text: `keeps its log, because ${failure}`,
    details: { index: snapshot.lastIncludedIndex, term: snapshot.lastIncludedTerm },
  };
}

function formatPosition({ lastIncludedIndex, lastIncludedTerm }: SnapshotName): string {
  return `${lastIncludedIndex}@${lastIncludedTerm}`;
}

function formatCost({ bytes, durationMs }: SnapshotWork): string {
  return `${formatBytes(bytes, "binary")} in ${formatDuration(durationMs)}`;
}

function detailsOf(
  snapshot: SnapshotName,
  { bytes, durationMs }: SnapshotWork,
): EventDraft["details"] {
  return {
    index: snapshot.lastIncludedIndex,
    term: snapshot.lastIncludedTerm,
    bytes,
    durationMs: Math.round(durationMs),
  };
}
