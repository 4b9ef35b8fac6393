import type { NodeId } from "@quorate/wire";
import { formatBytes } from "@quorate/wire/text";
import type { SnapshotName } from "../ports/snapshot-store.ts";
import type { SnapshotWork } from "../driver/driver-outcomes.ts";
import type { EventDraft } from "./event-text.ts";
import { formatDuration } from "./event-text.ts";

export function snapshotTaken(name: SnapshotName, work: SnapshotWork): EventDraft {
  return {
    kind: "snapshotTaken",
    severity: "info",
    text: `took a snapshot at ${formatPosition(name)}, ${formatCost(work)}`,
    details: detailsOf(name, work),
  };
}

export function snapshotInstalled(name: SnapshotName, work: SnapshotWork): EventDraft {
  return {
    kind: "snapshotInstalled",
    severity: "good",
    text: `installed the leader's snapshot at ${formatPosition(name)}, ${formatCost(work)}`,
    details: detailsOf(name, work),
  };
}

export function snapshotSending(to: NodeId, name: SnapshotName, totalBytes: number): EventDraft {
  return {
    kind: "snapshotSending",
    severity: "info",
    text: `started sending ${to} the snapshot at ${formatPosition(name)}, ${formatBytes(totalBytes, "binary")}`,
    details: { to, index: name.lastIncludedIndex, term: name.lastIncludedTerm, bytes: totalBytes },
  };
}

export function snapshotDamaged(from: NodeId, name: SnapshotName): EventDraft {
  return {
    kind: "snapshotDamaged",
    severity: "bad",
    text: `received a damaged snapshot from ${from} at ${formatPosition(name)}; requested it again`,
    details: { from, index: name.lastIncludedIndex, term: name.lastIncludedTerm },
  };
}

export function snapshotRejected(name: SnapshotName, failure: string): EventDraft {
  return {
    kind: "snapshotRejected",
    severity: "bad",
    text: `keeps its log, because ${failure}`,
    details: { index: name.lastIncludedIndex, term: name.lastIncludedTerm },
  };
}

function formatPosition({ lastIncludedIndex, lastIncludedTerm }: SnapshotName): string {
  return `${lastIncludedIndex}@${lastIncludedTerm}`;
}

function formatCost({ bytes, durationMs }: SnapshotWork): string {
  return `${formatBytes(bytes, "binary")} in ${formatDuration(durationMs)}`;
}

function detailsOf(name: SnapshotName, { bytes, durationMs }: SnapshotWork): EventDraft["details"] {
  return {
    index: name.lastIncludedIndex,
    term: name.lastIncludedTerm,
    bytes,
    durationMs: Math.round(durationMs),
  };
}
