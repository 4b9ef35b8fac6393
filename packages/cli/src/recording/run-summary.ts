import type { NodeId, Term } from "@quorate/wire";

import type { ClusterMoment } from "../dash-state/moments.ts";
import type { RolePeriod } from "../dash-state/timeline.ts";
import { formatDuration } from "../shell/durations.ts";
import { CommandError } from "../shell/errors.ts";
import { leaderStatus } from "../cluster/health/node-health.ts";
import { type FaultSpan, FaultSpans } from "./fault-spans.ts";
import type { RecordedState } from "./recording-file.ts";

export interface Sample {
  readonly atMs: number;
  readonly p50Ms: number | null;
  readonly p99Ms: number | null;
  readonly writesPerSecond: number | null;
}

/** The data for the report page about a recorded run of a cluster. */
export interface RunSummary {
  readonly finalState: RecordedState;
  readonly rolePeriods: readonly RolePeriod[];
  readonly faults: readonly FaultSpan[];
  /** The elections, sorted by term. The nodes may have reported them in a different order. */
  readonly elections: readonly {
    readonly term: Term;
    readonly atMs: number;
    readonly id: NodeId;
    readonly text: string;
  }[];
  readonly samples: readonly Sample[];
  /** The moments of the run at which the report shows a diagram of the nodes' Raft logs. */
  readonly statesToDraw: readonly ClusterMoment[];
}

/**
 * By default, the logs are drawn this long after each of the first few elections, and at the end.
 */
const DRAW_DELAY_AFTER_ELECTION_MS = 1000;
const DRAWN_ELECTIONS_MAX = 6;
/**
 * The limit on a report's samples, role periods and faults together. It allows about a day of
 * recording. A larger report would be unusable.
 */
const DATA_POINTS_MAX = 200_000;

/** `requestedDrawTimesMs` are the times, relative to the start, at which to draw the logs. */
export async function summarize(
  recording: AsyncIterable<RecordedState>,
  requestedDrawTimesMs: readonly number[],
): Promise<RunSummary> {
  const rolePeriods = new Map<RolePeriod, RolePeriod>();
  const elections: RunSummary["elections"][number][] = [];
  const faults = new FaultSpans();
  const samples: Sample[] = [];
  const statesToDraw: ClusterMoment[] = [];
  const pendingDrawTimesMs = requestedDrawTimesMs.toSorted((a, b) => a - b);
  let lastState: RecordedState | null = null;
  for await (const state of recording) {
    const previousCluster = (lastState ?? state).cluster;
    const { timeline, report } = state.cluster;
    const elapsedMs = state.atMs - state.startMs;
    if (timeline.rolePeriods !== previousCluster.timeline.rolePeriods) {
      for (const period of timeline.rolePeriods) {
        if (!rolePeriods.has(period)) rolePeriods.set(period, backdateIfOutage(period, state));
      }
    }
    if (state.cluster.samples !== previousCluster.samples) samples.push(toSample(state));
    if (report !== previousCluster.report) faults.observe(state.cluster, state.atMs);
    elections.push(...electionsIn(state));
    const isNewLeader =
      timeline.leaderPeriods !== previousCluster.timeline.leaderPeriods && report.leader !== null;
    if (
      requestedDrawTimesMs.length === 0 &&
      isNewLeader &&
      statesToDraw.length + pendingDrawTimesMs.length < DRAWN_ELECTIONS_MAX
    ) {
      pendingDrawTimesMs.push(elapsedMs + DRAW_DELAY_AFTER_ELECTION_MS);
    }
    if (shouldDrawState(state, pendingDrawTimesMs)) {
      pendingDrawTimesMs.shift();
      statesToDraw.push(state);
    }
    rejectTooLong(rolePeriods.size + samples.length + faults.endedSpanCount);
    lastState = state;
  }
  return finishSummary(
    lastState,
    {
      rolePeriods: [...rolePeriods.values()],
      faults: faults.listUntil(lastState?.atMs ?? 0),
      elections: inTermOrder(elections),
      samples,
      statesToDraw,
    },
    requestedDrawTimesMs,
  );
}

/**
 * The recording dates a node's outage from when the missing replies were noticed, which is too
 * late. If `period` is an outage (its term is null), this function moves its start back to the
 * node's last reply.
 */
function backdateIfOutage(period: RolePeriod, { cluster }: RecordedState): RolePeriod {
  const lostAtMs = [...cluster.links.values()].find(({ nodeId }) => nodeId === period.id)?.lostAtMs;
  const previous = cluster.timeline.rolePeriods.findLast(
    (one) => one.id === period.id && one !== period,
  );
  const wasReplying = previous !== undefined && previous.term !== null;
  return wasReplying && period.term === null
    ? { ...period, atMs: lostAtMs ?? period.atMs }
    : period;
}

/**
 * Sorts elections by term, and makes their times agree with that order. For example, a late report
 * can give the election of term 4 a later time than that of term 5. Term 4 then gets the time of
 * term 5.
 */
function inTermOrder(elections: RunSummary["elections"]): RunSummary["elections"] {
  let maxAllowedMs = Infinity;
  return elections
    .toSorted((a, b) => b.term - a.term)
    .map((election) => {
      maxAllowedMs = Math.min(maxAllowedMs, election.atMs);
      return { ...election, atMs: maxAllowedMs };
    })
    .reverse();
}

function shouldDrawState(
  { atMs, startMs, cluster }: RecordedState,
  [nextDrawTimeMs = Infinity]: readonly number[],
): boolean {
  return (
    atMs - startMs >= nextDrawTimeMs &&
    cluster.timeline.rolePeriods.length > 0 &&
    cluster.connectingVoters === 0
  );
}

function rejectTooLong(dataPoints: number): void {
  if (dataPoints <= DATA_POINTS_MAX) return;
  throw new CommandError("failed", "the recording is too long for one page", {
    why: [
      "a report covers about a day at most; the first lines of a recording are a valid recording, so you can truncate a copy",
    ],
  });
}

function finishSummary(
  finalState: RecordedState | null,
  partial: Omit<RunSummary, "finalState">,
  requestedDrawTimesMs: readonly number[],
): RunSummary {
  if (finalState === null) throw new CommandError("failed", "the recording is empty");
  rejectTimePastEnd(finalState, Math.max(0, ...requestedDrawTimesMs));
  const hasAllRequestedStates =
    requestedDrawTimesMs.length > 0 && partial.statesToDraw.length === requestedDrawTimesMs.length;
  return {
    ...partial,
    finalState,
    statesToDraw: hasAllRequestedStates
      ? partial.statesToDraw
      : [...partial.statesToDraw, finalState],
  };
}

/** @throws CommandError `usage` if `--at` is later than the last line of the recording. */
export function rejectTimePastEnd({ atMs, startMs }: RecordedState, wantedMs: number): void {
  if (wantedMs <= atMs - startMs) return;
  throw new CommandError(
    "usage",
    `--at ${formatDuration(wantedMs)}: the recording lasts only ${formatDuration(atMs - startMs)}`,
  );
}

function toSample({ atMs, cluster }: RecordedState): Sample {
  const { commitP50Ms = null, commitP99Ms = null } = leaderStatus(cluster.report) ?? {};
  return {
    atMs,
    p50Ms: commitP50Ms,
    p99Ms: commitP99Ms,
    writesPerSecond: cluster.samples.at(-1)?.writesPerSecond ?? null,
  };
}

/**
 * Returns the elections won, if this state was produced by a batch of events from a node. An
 * election is normally dated by when the batch arrived. If the events happened before the recorder
 * connected to the node (`arePast`), the node's own timestamps are used instead.
 */
function electionsIn({ input, atMs, startMs, cluster }: RecordedState): RunSummary["elections"] {
  if (input.kind !== "link" || input.report.kind !== "events") return [];
  const { events, arePast } = input.report;
  const id = cluster.links.get(input.address)?.nodeId ?? input.address;
  return events
    .filter(({ kind, wallMs }) => kind === "electionWon" && (!arePast || wallMs >= startMs))
    .map(({ text, term, wallMs }) => ({
      term,
      atMs: arePast ? Math.min(wallMs, atMs) : atMs,
      id,
      text,
    }));
}
