import type { LogIndex, NodeId, Term } from "@quorate/wire";
import type { ClusterReport } from "../cluster/health/report-types.ts";
import { leaderStatus } from "../cluster/health/node-health.ts";
import type { FeedLine } from "./event-feed.ts";

/**
 * A period, starting at `atMs`, in which a node had one role. If the node did not report a role,
 * `role` holds its health instead, such as "unreachable".
 */
export interface RolePeriod {
  readonly atMs: number;
  readonly id: NodeId;
  readonly role: string;
  readonly term: Term | null;
}

/** A period, starting at `atMs`, in which this node was the leader. A null id means no leader. */
export interface LeaderPeriod {
  readonly atMs: number;
  readonly id: NodeId | null;
  readonly term: Term;
}

/**
 * The history of the nodes' roles, the leaders and the terms, as the dashboard has observed it.
 * Each list is ordered oldest first.
 */
export interface Timeline {
  readonly rolePeriods: readonly RolePeriod[];
  readonly leaderPeriods: readonly LeaderPeriod[];
  /**
   * For each term, the first committed entry that was seen. It is remembered here, because nodes
   * report only the tails of their logs.
   */
  readonly termStarts: readonly { readonly index: LogIndex; readonly term: Term }[];
}

export const EMPTY_TIMELINE: Timeline = { rolePeriods: [], leaderPeriods: [], termStarts: [] };

const LIST_LENGTH_MAX = 300;

/**
 * Adds the changes in `report`. Unchanged lists are returned as the same objects, so callers can
 * compare them by reference.
 */
export function extendTimeline(before: Timeline, report: ClusterReport, atMs: number): Timeline {
  const { rolePeriods, leaderPeriods, termStarts } = before;
  if (rolePeriods.length === 0 && report.members.length === 0) return before;
  const newPeriods = report.nodes
    .map(({ id, role, health, term }) => ({ atMs, id, role: role ?? health, term }))
    .filter(({ id, role, term }) => {
      const last = rolePeriods.findLast((period) => period.id === id);
      // Do not record "unreachable" as a node's first period: the dashboard may still be connecting
      // to it.
      return last === undefined ? role !== "unreachable" : last.role !== role || last.term !== term;
    });
  const leaderPeriod = { atMs, id: report.leader?.id ?? null, term: report.leader?.term ?? 0 };
  return {
    rolePeriods: appendBounded(rolePeriods, newPeriods),
    leaderPeriods: appendBounded(
      leaderPeriods,
      (leaderPeriods.at(-1)?.term ?? 0) === leaderPeriod.term ? [] : [leaderPeriod],
    ),
    termStarts: appendBounded(termStarts, termStartsAfter(termStarts.at(-1)?.term ?? 0, report)),
  };
}

const ROLE_EVENTS: ReadonlySet<FeedLine["kind"]> = new Set([
  "roleChanged",
  "electionStarted",
  "electionWon",
  "leaderChanged",
  "steppedDown",
]);

/**
 * Corrects the start time of each node's first role period. The recorded time is when the dashboard
 * first saw the node, but the node may have taken the role much earlier. The true time comes from
 * the node's past events in `feed`, if there are any.
 */
export function backdateFirstRolePeriods(timeline: Timeline, feed: readonly FeedLine[]): Timeline {
  const rolePeriods = timeline.rolePeriods.map((period, _, periods) => {
    if (period.term === null || periods.find(({ id }) => id === period.id) !== period) {
      return period;
    }
    const roleEvent = feed.findLast(
      ({ subject, kind, atMs }) =>
        subject === period.id && ROLE_EVENTS.has(kind) && atMs <= period.atMs,
    );
    return { ...period, atMs: roleEvent?.atMs ?? period.atMs };
  });
  return { ...timeline, rolePeriods };
}

function termStartsAfter(knownTerm: Term, report: ClusterReport): Timeline["termStarts"] {
  const { logTail = [], lastLogIndex = 0, commitIndex = 0 } = leaderStatus(report) ?? {};
  let index = lastLogIndex + 1;
  const starts = logTail.toReversed().map(({ term, count }) => ({ term, index: (index -= count) }));
  return starts.filter((start) => start.term > knownTerm && start.index <= commitIndex).reverse();
}

function appendBounded<T>(list: readonly T[], more: readonly T[]): readonly T[] {
  return more.length === 0 ? list : [...list, ...more].slice(-LIST_LENGTH_MAX);
}
