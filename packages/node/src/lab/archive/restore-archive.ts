/* Chooses the history from which an archive's state is replayed. */
import type {
  ArchiveGoal,
  ArchiveRefusal,
  ArchiveSpan,
  LaterHistory,
  RestoredArchive,
} from "@quorate/wire/backup";
import { parseHistoryName } from "@quorate/wire/backup";
import type { ArchiveSource, History } from "./archive-catalog.ts";
import { findHistories, highestOf, successorsOf } from "./archive-catalog.ts";
import { divideLog, type Stretch } from "./archive-times.ts";
import { type Broken, type Replayed, replayTo } from "./replay-to-goal.ts";
import { findCrossing } from "./time-crossing.ts";

const ATTEMPTS_MAX = 3;

export async function restoreArchive(
  source: ArchiveSource,
  goal: ArchiveGoal,
): Promise<(RestoredArchive & Replayed) | ArchiveRefusal> {
  let histories = await findHistories(source);
  for (let attempts = 1; ; attempts += 1) {
    const chosen = await choose(source, histories, goal);
    if ("kind" in chosen) return chosen;
    const { history, stretches } = chosen;
    const crossing = await findCrossing(source, history, stretches);
    const result =
      "kind" in crossing ? crossing : await replayTo(source, history, { ...goal, ...crossing });
    // The archiver may have gone on meanwhile.
    const now = await findHistories(source);
    if (result.kind === "restored") {
      return { ...result, later: await laterThan(source, history, [...histories, ...now]) };
    }
    // It may also have replaced the full backup, and deleted the parts that this attempt needed.
    if (attempts === ATTEMPTS_MAX || fullNames(now) === fullNames(histories)) {
      if (result.kind === "outside") {
        const others = described(histories.filter((other) => other !== history));
        return { ...result, histories: [...result.histories, ...others] };
      }
      const hasFallback = result.kind === "broken" && result.newest === null && isNewest(goal);
      return hasFallback ? { ...result, newest: await newestBefore(source, history, now) } : result;
    }
    histories = now;
  }
}

function isNewest({ revision, timeMs }: ArchiveGoal): boolean {
  return revision === undefined && timeMs === undefined;
}

function fullNames(histories: readonly History[]): string {
  return histories.flatMap(({ fulls }) => fulls.map(({ name }) => name)).join();
}

async function choose(
  source: ArchiveSource,
  histories: readonly History[],
  goal: ArchiveGoal,
): Promise<{ history: History; stretches: Stretch[] } | ArchiveRefusal> {
  // A history that outlived its successors may be the real one, and they only rehearsals.
  const current = histories.filter((history) =>
    successorsOf(history, histories).every(({ end }) => end.timeMs < history.end.timeMs),
  );
  if (current.length > 1) return { kind: "ambiguous", histories: described(histories) };
  const { timeMs } = goal;
  const all = [];
  for (const history of histories) {
    const stretches = timeMs === undefined ? [] : await divideLog(source, history, timeMs);
    all.push({ history, stretches });
  }
  const fitting = all.filter(
    ({ history, stretches }) =>
      !isNewest(goal) && (stretches.length > 1 || includes(spanOf(history), goal)),
  );
  if (fitting.length > 1) return { kind: "ambiguous", histories: described(histories) };
  // A listing has exact revisions, but only a replay can rule out a time.
  const fallback = all.find(({ history }) => history === current[0] && goal.revision === undefined);
  return fitting[0] ?? fallback ?? { kind: "outside", histories: described(histories) };
}

function described(histories: readonly History[]): { folder: string; span: ArchiveSpan | null }[] {
  return histories
    .toSorted((left, right) => right.end.timeMs - left.end.timeMs)
    .map((history) => ({ folder: history.folder, span: spanOf(history) }));
}

function spanOf({ fulls: [first], end }: History): ArchiveSpan | null {
  if (first === undefined) return null;
  return { from: { revision: first.revision, timeMs: first.timeMs }, to: end };
}

function includes(span: ArchiveSpan | null, goal: ArchiveGoal): boolean {
  const field = goal.revision === undefined ? "timeMs" : "revision";
  const wanted = goal[field] ?? 0;
  return span !== null && span.from[field] <= wanted && wanted <= span.to[field];
}

async function newestBefore(
  source: ArchiveSource,
  history: History,
  all: readonly History[],
): Promise<Broken["newest"]> {
  const earlier = all
    .filter(({ folder }) => folder !== history.folder)
    .toSorted((left, right) => successorsOf(left, all).length - successorsOf(right, all).length);
  for (const other of earlier) {
    // No log reaches this revision, so the result says how far the replay got.
    const result = await replayTo(source, other, { revision: Infinity });
    if (result.kind === "broken" && result.newest !== null) return result.newest;
  }
  return null;
}

/** Includes the histories beside the target, if that is one history of an archive. */
async function laterThan(
  source: ArchiveSource,
  history: History,
  found: readonly History[],
): Promise<LaterHistory> {
  const isInPlace = history.folder === "" && history.name === source.rootName;
  const all = [...found, ...(isInPlace ? await findHistories(source, "..", 1) : [])];
  const origins = successorsOf(history, all).map(({ name }) => parseHistoryName(name).origin);
  return { ...highestOf(all.map(({ end }) => end)), origins: [...new Set(origins)] };
}
