/* Chooses the lineage from which an archive's state is replayed. */
import type {
  ArchiveGoal,
  ArchiveRefusal,
  ArchiveSpan,
  LaterLineage,
  RestoredArchive,
} from "@quorate/wire/backup";
import { parseLineageName } from "@quorate/wire/backup";
import type { ArchiveSource, Lineage } from "./archive-catalog.ts";
import { findLineages, highestOf, successorsOf } from "./archive-catalog.ts";
import { divideLog, type Stretch } from "./archive-times.ts";
import { type Broken, type Replayed, replayTo } from "./replay-to-goal.ts";
import { findCrossing } from "./time-crossing.ts";

const ATTEMPTS_MAX = 3;

export async function restoreArchive(
  source: ArchiveSource,
  goal: ArchiveGoal,
): Promise<(RestoredArchive & Replayed) | ArchiveRefusal> {
  let lineages = await findLineages(source);
  for (let attempts = 1; ; attempts += 1) {
    const chosen = await choose(source, lineages, goal);
    if ("kind" in chosen) return chosen;
    const { lineage, stretches } = chosen;
    const crossing = await findCrossing(source, lineage, stretches);
    const result =
      "kind" in crossing ? crossing : await replayTo(source, lineage, { ...goal, ...crossing });
    // The archiver may have gone on meanwhile.
    const now = await findLineages(source);
    if (result.kind === "restored") {
      return { ...result, later: await laterThan(source, lineage, [...lineages, ...now]) };
    }
    // It may also have replaced the full backup, and deleted the parts that this attempt needed.
    if (attempts === ATTEMPTS_MAX || fullNames(now) === fullNames(lineages)) {
      if (result.kind === "outside") {
        const others = described(lineages.filter((other) => other !== lineage));
        return { ...result, histories: [...result.histories, ...others] };
      }
      const hasFallback = result.kind === "broken" && result.newest === null && isNewest(goal);
      return hasFallback ? { ...result, newest: await newestBefore(source, lineage, now) } : result;
    }
    lineages = now;
  }
}

function isNewest({ revision, timeMs }: ArchiveGoal): boolean {
  return revision === undefined && timeMs === undefined;
}

function fullNames(lineages: readonly Lineage[]): string {
  return lineages.flatMap(({ fulls }) => fulls.map(({ name }) => name)).join();
}

async function choose(
  source: ArchiveSource,
  lineages: readonly Lineage[],
  goal: ArchiveGoal,
): Promise<{ lineage: Lineage; stretches: Stretch[] } | ArchiveRefusal> {
  // A lineage that outlived its successors may be the real one, and they only rehearsals.
  const current = lineages.filter((lineage) =>
    successorsOf(lineage, lineages).every(({ end }) => end.timeMs < lineage.end.timeMs),
  );
  if (current.length > 1) return { kind: "ambiguous", histories: described(lineages) };
  const { timeMs } = goal;
  const all = [];
  for (const lineage of lineages) {
    const stretches = timeMs === undefined ? [] : await divideLog(source, lineage, timeMs);
    all.push({ lineage, stretches });
  }
  const fitting = all.filter(
    ({ lineage, stretches }) =>
      !isNewest(goal) && (stretches.length > 1 || includes(spanOf(lineage), goal)),
  );
  if (fitting.length > 1) return { kind: "ambiguous", histories: described(lineages) };
  // A listing has exact revisions, but only a replay can rule out a time.
  const fallback = all.find(({ lineage }) => lineage === current[0] && goal.revision === undefined);
  return fitting[0] ?? fallback ?? { kind: "outside", histories: described(lineages) };
}

function described(lineages: readonly Lineage[]): { folder: string; span: ArchiveSpan | null }[] {
  return lineages
    .toSorted((left, right) => right.end.timeMs - left.end.timeMs)
    .map((lineage) => ({ folder: lineage.folder, span: spanOf(lineage) }));
}

function spanOf({ fulls: [first], end }: Lineage): ArchiveSpan | null {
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
  lineage: Lineage,
  all: readonly Lineage[],
): Promise<Broken["newest"]> {
  const earlier = all
    .filter(({ folder }) => folder !== lineage.folder)
    .toSorted((left, right) => successorsOf(left, all).length - successorsOf(right, all).length);
  for (const other of earlier) {
    // No log reaches this revision, so the result says how far the replay got.
    const result = await replayTo(source, other, { revision: Infinity });
    if (result.kind === "broken" && result.newest !== null) return result.newest;
  }
  return null;
}

/** Includes the lineages beside the target, if that is one lineage of an archive. */
async function laterThan(
  source: ArchiveSource,
  lineage: Lineage,
  found: readonly Lineage[],
): Promise<LaterLineage> {
  const isInPlace = lineage.folder === "" && lineage.name === source.rootName;
  const all = [...found, ...(isInPlace ? await findLineages(source, "..", 1) : [])];
  const origins = successorsOf(lineage, all).map(({ name }) => parseLineageName(name).origin);
  return { ...highestOf(all.map(({ end }) => end)), origins: [...new Set(origins)] };
}
