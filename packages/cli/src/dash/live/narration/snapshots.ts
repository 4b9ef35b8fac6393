import type { LiveEvent } from "../activity.ts";
import { nodeIdsOf, type LiveContext, stateIfStillLeader } from "../live-context.ts";
import { lastBatch, type Narration, subjectAndVerb } from "./narration.ts";

/**
 * The live view's sentences about snapshots that were recently taken, sent or installed. The view
 * prefers the newest sentence, so `recencyBonus` raises a sentence's priority by making it count as
 * newer. A bonus of 1 adds the time that a message takes between two nodes.
 */
export function narrateSnapshots(context: LiveContext): Narration[] {
  const { recentEvents } = context;
  const localSnapshots = recentEvents.filter(
    ({ fact }) => fact.kind === "snapshot" && fact.from === null,
  );
  return [
    ...narrateSnapshotTaken(lastBatch(localSnapshots, context)),
    ...recentEvents.flatMap((event) => narrateTransfer(event, context)),
  ];
}

function narrateSnapshotTaken(batch: readonly LiveEvent[]): Narration[] {
  const last = batch.at(-1);
  if (last?.fact.kind !== "snapshot") return [];
  const { index } = last.fact;
  const ids = nodeIdsOf(
    batch.filter(({ fact }) => fact.kind === "snapshot" && fact.index === index),
  );
  const text = `${subjectAndVerb(ids, "takes", "each take")} a snapshot up to entry ${index}: the saved state stands for those entries, so the log no longer needs them.`;
  return [{ text, atMs: last.atMs, recencyBonus: 0.9 }];
}

function narrateTransfer(event: LiveEvent, context: LiveContext): Narration[] {
  const { nodeId, fact, atMs } = event;
  if (fact.kind === "snapshot" && fact.from !== null) {
    const text = `${nodeId} installs ${fact.from}'s snapshot up to entry ${fact.index}, which replaces its log and its state. Later entries come by AppendEntries again.`;
    return [{ text, atMs, recencyBonus: 2.2 }];
  }
  if (fact.kind !== "send" || fact.message.type !== "InstallSnapshot") return [];
  const isPeerUnavailable = context.nodes.some(
    ({ id, unavailableReason }) => id === fact.peer && unavailableReason !== null,
  );
  if (isPeerUnavailable || stateIfStillLeader(event, context) === undefined) return [];
  const { lastIncludedIndex, offset, done } = fact.message;
  const chunkSuffix = offset === 0 && done ? "" : ", chunk by chunk";
  const text = `${nodeId} has discarded the entries that ${fact.peer} needs next, so it sends InstallSnapshot${chunkSuffix}: its saved state up to entry ${lastIncludedIndex}.`;
  return [{ text, atMs, recencyBonus: 0.9 }];
}
