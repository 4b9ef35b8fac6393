/*
 * Restores a cluster's data from an archive of full backups and log entries. The goal of a restore
 * is a revision, a time, or the newest state.
 *
 * An archive may hold several lineages. A lineage is one unbroken history of the data, like a
 * timeline in PostgreSQL. A restore or recovery starts a new lineage, a successor of the old one.
 * This file chooses which lineage to replay.
 */
import type {
  ArchiveGoal,
  ArchiveRefusal,
  ArchiveSpan,
  LaterLineage,
  RestoredArchive,
} from "@quorate/wire/backup";
import { parseLineageName } from "@quorate/wire/backup";
import type { ArchiveSource, Lineage } from "./archive-catalog.ts";
import { findLineages, maxPoint, successorsOf } from "./archive-catalog.ts";
import { splitLogAtTime, type EntryRun } from "./archive-times.ts";
import { type BrokenArchive, type ReplayResult, replayTo } from "./replay-to-goal.ts";
import { findLogPositionAtTime } from "./time-crossing.ts";

const ATTEMPTS_MAX = 3;

export async function restoreArchive(
  source: ArchiveSource,
  goal: ArchiveGoal,
): Promise<(RestoredArchive & ReplayResult) | ArchiveRefusal> {
  let lineages = await findLineages(source);
  for (let attempts = 1; ; attempts += 1) {
    const chosen = await chooseLineage(source, lineages, goal);
    if ("kind" in chosen) return chosen;
    const { lineage, runs } = chosen;
    const positionAtGoalTime = await findLogPositionAtTime(source, lineage, runs);
    const result =
      "kind" in positionAtGoalTime
        ? positionAtGoalTime
        : await replayTo(source, lineage, { ...goal, ...positionAtGoalTime });
    // List again, because the archiver may have written more during the replay.
    const relisted = await findLineages(source);
    if (result.kind === "restored") {
      return {
        ...result,
        later: await findLaterLineages(source, lineage, [...lineages, ...relisted]),
      };
    }
    // Retry if the full backups have changed: the archiver may have replaced one, and deleted the
    // objects that this attempt needed.
    if (attempts === ATTEMPTS_MAX || fullBackupNames(relisted) === fullBackupNames(lineages)) {
      if (result.kind === "outside") {
        const otherLineages = summarizeLineages(lineages.filter((other) => other !== lineage));
        return { ...result, histories: [...result.histories, ...otherLineages] };
      }
      const shouldSearchOtherLineages =
        result.kind === "broken" && result.newest === null && wantsNewestState(goal);
      return shouldSearchOtherLineages
        ? { ...result, newest: await newestInOtherLineages(source, lineage, relisted) }
        : result;
    }
    lineages = relisted;
  }
}

function wantsNewestState({ revision, timeMs }: ArchiveGoal): boolean {
  return revision === undefined && timeMs === undefined;
}

function fullBackupNames(lineages: readonly Lineage[]): string {
  return lineages.flatMap(({ fullBackups }) => fullBackups.map(({ name }) => name)).join();
}

/**
 * Finds the lineage that contains `goal`, the revision or time to restore. If the goal is a time,
 * the result also splits the lineage's log into `runs` of consecutive entries. The entries of one
 * run were either all written by that time, or all written after it.
 */
async function chooseLineage(
  source: ArchiveSource,
  lineages: readonly Lineage[],
  goal: ArchiveGoal,
): Promise<{ lineage: Lineage; runs: EntryRun[] } | ArchiveRefusal> {
  // Find the lineages that may belong to the live cluster. Normally that is the lineage without
  // successors. But someone may have restored a copy as a test, while the original cluster kept
  // running. So a lineage also counts if it ends later than all its successors.
  const currentLineages = lineages.filter((lineage) =>
    successorsOf(lineage, lineages).every(({ end }) => end.timeMs < lineage.end.timeMs),
  );
  if (currentLineages.length > 1) {
    return { kind: "ambiguous", histories: summarizeLineages(lineages) };
  }
  const { timeMs } = goal;
  const candidates = [];
  for (const lineage of lineages) {
    const runs = timeMs === undefined ? [] : await splitLogAtTime(source, lineage, timeMs);
    candidates.push({ lineage, runs });
  }
  const matching = candidates.filter(
    ({ lineage, runs }) =>
      !wantsNewestState(goal) && (runs.length > 1 || spanIncludesGoal(spanOf(lineage), goal)),
  );
  if (matching.length > 1) return { kind: "ambiguous", histories: summarizeLineages(lineages) };
  // If no lineage appears to include the goal time, try the current lineage anyway. Each lineage's
  // time range is read from the names of archived objects, so it is only approximate.
  const fallback = candidates.find(
    ({ lineage }) => lineage === currentLineages[0] && goal.revision === undefined,
  );
  return matching[0] ?? fallback ?? { kind: "outside", histories: summarizeLineages(lineages) };
}

function summarizeLineages(
  lineages: readonly Lineage[],
): { folder: string; span: ArchiveSpan | null }[] {
  return lineages
    .toSorted((left, right) => right.end.timeMs - left.end.timeMs)
    .map((lineage) => ({ folder: lineage.folder, span: spanOf(lineage) }));
}

/** The range of revisions and times that a lineage can restore. Null if it has no full backup. */
function spanOf({ fullBackups: [oldestBackup], end }: Lineage): ArchiveSpan | null {
  if (oldestBackup === undefined) return null;
  return { from: { revision: oldestBackup.revision, timeMs: oldestBackup.timeMs }, to: end };
}

function spanIncludesGoal(span: ArchiveSpan | null, goal: ArchiveGoal): boolean {
  const field = goal.revision === undefined ? "timeMs" : "revision";
  const wanted = goal[field] ?? 0;
  return span !== null && span.from[field] <= wanted && wanted <= span.to[field];
}

async function newestInOtherLineages(
  source: ArchiveSource,
  lineage: Lineage,
  allLineages: readonly Lineage[],
): Promise<BrokenArchive["newest"]> {
  const othersNewestFirst = allLineages
    .filter(({ folder }) => folder !== lineage.folder)
    .toSorted(
      (left, right) =>
        successorsOf(left, allLineages).length - successorsOf(right, allLineages).length,
    );
  for (const other of othersNewestFirst) {
    // Ask for revision Infinity, to replay as far as possible. That always fails, but the error
    // reports the newest state reached.
    const result = await replayTo(source, other, { revision: Infinity });
    if (result.kind === "broken" && result.newest !== null) return result.newest;
  }
  return null;
}

/**
 * Returns the ids of the successors of `lineage`, as `origins`, and the latest revision and time
 * that any lineage reached. If the source is a single lineage's folder inside an archive, its
 * sibling folders are searched too.
 */
async function findLaterLineages(
  source: ArchiveSource,
  lineage: Lineage,
  knownLineages: readonly Lineage[],
): Promise<LaterLineage> {
  const isLineageFolder = lineage.folder === "" && lineage.name === source.rootName;
  const allLineages = [
    ...knownLineages,
    ...(isLineageFolder ? await findLineages(source, "..", 1) : []),
  ];
  const origins = successorsOf(lineage, allLineages).map(
    ({ name }) => parseLineageName(name).origin,
  );
  return { ...maxPoint(allLineages.map(({ end }) => end)), origins: [...new Set(origins)] };
}
