import type { NodeEvent, Term } from "@quorate/wire";

/** A term that had a leader, and how long ago a node learned of that leader. */
export interface Election {
  readonly term: Term;
  readonly agoMs: number;
}

/**
 * The elections in one node's events; `nowMs` is on that node's clock. Elections won by other nodes
 * count too, because a winner that crashed has lost its own events.
 */
export function electionsIn(events: readonly NodeEvent[], nowMs: number): Election[] {
  return events.filter(announcesLeader).map(({ details, wallMs }) => ({
    term: Number(details["term"]),
    agoMs: nowMs - wallMs,
  }));
}

export function announcesLeader({ kind, details }: NodeEvent): boolean {
  return kind === "electionWon" || (kind === "leaderChanged" && details["leaderId"] !== null);
}

/**
 * Counts the elections within the last `spanMs`. An election counts only if all reports of it are
 * that recent, because a node may learn of an old election late.
 */
export function countElections(elections: readonly Election[], spanMs: number): number {
  const byTerm = Map.groupBy(elections, ({ term }) => term);
  return [...byTerm.values()].filter((reports) => reports.every(({ agoMs }) => agoMs < spanMs))
    .length;
}
