import type { NodeEvent, Term } from "@quorate/wire";

/** A term that had a leader, and how long ago a node first heard of that. */
export interface Election {
  readonly term: Term;
  readonly agoMs: number;
}

/**
 * The elections that one node's events tell of; `nowMs` is by its clock. Those of others count too: a winner
 * that crashed has forgotten its own.
 */
export function electionsIn(events: readonly NodeEvent[], nowMs: number): Election[] {
  return events.filter(tellsOfLeader).map(({ details, wallMs }) => ({
    term: Number(details["term"]),
    agoMs: nowMs - wallMs,
  }));
}

export function tellsOfLeader({ kind, details }: NodeEvent): boolean {
  return kind === "electionWon" || (kind === "leaderChanged" && details["leaderId"] !== null);
}

/** How many were within the last `spanMs`. A node that hears late of an older one adds none. */
export function countElections(elections: readonly Election[], spanMs: number): number {
  const byTerm = Map.groupBy(elections, ({ term }) => term);
  return [...byTerm.values()].filter((told) => told.every(({ agoMs }) => agoMs < spanMs)).length;
}
