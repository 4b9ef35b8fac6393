import type { NodeId } from "@quorate/wire";
import { nameOf } from "./entries.ts";
import type { LiveEvent } from "./live-trace.ts";
import type { Activity } from "./live-traces.ts";

/** How far a client's write has come under the leader that accepted it. */
export interface Write {
  readonly name: string;
  readonly index: number;
  readonly proposal: LiveEvent;
  /** The followers that have acknowledged it. */
  readonly stored: readonly NodeId[];
  /** When the leader applied it, and so answered the client. */
  readonly committedAtMs: number | null;
  readonly applied: readonly NodeId[];
  readonly lastMs: number;
}

/** The latest write that a leader has accepted; null if there was none recently. */
export function latestWrite({ events, entryAt }: Activity): Write | null {
  for (const proposal of events.toReversed()) {
    if (proposal.fact.kind !== "propose") continue;
    const { index } = proposal.fact;
    const name = nameOf(entryAt(index, proposal.term));
    if (name === null) continue;
    // In another term, this index may hold another entry.
    const ofTerm = events.filter(({ term }) => term === proposal.term);
    const stores = ofTerm.filter((event) => acknowledges(event, index));
    const applies = ofTerm.filter(
      ({ fact }) => fact.kind === "apply" && fact.firstIndex <= index && index <= fact.index,
    );
    const committedAtMs = applies.find(({ nodeId }) => nodeId === proposal.nodeId)?.atMs ?? null;
    const lastMs = committedAtMs ?? proposal.atMs;
    return {
      name,
      index,
      proposal,
      stored: idsOf(stores),
      committedAtMs,
      applied: idsOf(applies),
      lastMs,
    };
  }
  return null;
}

function acknowledges({ fact }: LiveEvent, index: number): boolean {
  if (fact.kind !== "send" || fact.message.type !== "AppendEntriesReply") return false;
  return fact.message.success && fact.message.matchIndex >= index;
}

/** The nodes of these events, sorted. */
export function idsOf(events: readonly LiveEvent[]): NodeId[] {
  return [...new Set(events.map(({ nodeId }) => nodeId))].toSorted();
}
