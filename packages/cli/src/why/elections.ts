import type { NodeEvent, Term } from "@quorate/wire";

/** A term that had a leader, and how long ago a node learned of that leader. */
export interface Election {
  readonly term: Term;
  readonly agoMs: number;
}

/**
 * The elections that one node's events mention. This includes elections that other nodes won,
 * because a winner that has since crashed no longer has its own events. `nowMs` must be on the
 * reporting node's clock.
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
 * Counts the elections within the last `spanMs`. Several nodes may report the same election, and
 * some may have learned of it late. So an election counts only if even its earliest report is
 * within `spanMs`.
 */
export function countElections(elections: readonly Election[], spanMs: number): number {
  const byTerm = Map.groupBy(elections, ({ term }) => term);
  return [...byTerm.values()].filter((reports) => reports.every(({ agoMs }) => agoMs < spanMs))
    .length;
}
