/*
 * Point-in-time restore: loads a full backup from an archive, and replays the archived log up to a
 * goal. The goal is a revision, a time, or the end of the log.
 *
 * Each restore or recovery of a cluster starts a new history, called a lineage. A replay stays
 * within one lineage. For each lineage, the archive holds full backups, log segments, and a "head":
 * a small file that records the index and time at which the archived log ends.
 *
 * A missing or damaged file is represented by an `ArchiveProblem`, whose `what` field describes the
 * problem. So `"what" in value` tests whether reading `value` failed.
 */
import type {
  ArchiveGoal,
  ArchivePart,
  ArchivePoint,
  ArchiveProblem,
  ArchiveRefusal,
  RestoredArchive,
} from "@quorate/wire/backup";
import { headName, inFolder } from "@quorate/wire/backup";
import type { ArchiveSource, Lineage } from "./archive-catalog.ts";
import { firstMissingIndex } from "./archive-parts.ts";
import { ArchiveReplay } from "./archive-replay.ts";
import { completeUntilMs, hasChangeAfter } from "./archive-times.ts";
import type { LogPositionOfTime } from "./time-crossing.ts";

const SAME_STATE_NOTE = "Other parts gave the same state";
const LATE_BACKUP_NOTE =
  "A full backup gave the same keys, but its users and leases may be newer than that point, as may a state machine";
const TRUNCATED_NOTE =
  "The state has the intact changes, and may lack others of their last millisecond";
const CLOCK_SKEW_NOTE =
  "If a leader's clock was ahead and then set back, the state may lack changes from before that time";

export type ReplayResult = Omit<RestoredArchive, "later"> & {
  readonly backup: AsyncIterable<Uint8Array>;
};
export type BrokenArchive = Extract<ArchiveRefusal, { kind: "broken" }>;
/**
 * The point to restore. A goal that is a time also has a position in the log: `earlierIndex` is the
 * last entry at or before the time, and `laterIndex` is the first entry after it.
 */
type Goal = ArchiveGoal & Partial<LogPositionOfTime>;

/**
 * Whether a full backup may have been taken after the goal. Changes to users and leases do not
 * raise the revision. So a backup at the goal's revision has the right keys, but may have newer
 * users and leases.
 */
function mayBeAfterGoal(
  fullBackup: ArchivePart,
  { revision, timeMs, earlierIndex = 0 }: Goal,
): boolean {
  if (timeMs === undefined) return fullBackup.revision === revision;
  // The clock of the node that took the backup may be behind, so only a leader's timestamp in the
  // log proves that the backup precedes the goal's time.
  return (
    fullBackup.index > earlierIndex ||
    (fullBackup.index === earlierIndex && fullBackup.timeMs > timeMs)
  );
}

/** The full backups to try, best first. */
function candidateBackups({ fullBackups }: Lineage, goal: Goal): ArchivePart[] {
  const { revision = Infinity, laterIndex = Infinity } = goal;
  const eligible = fullBackups.filter(
    (fullBackup) => fullBackup.revision <= revision && fullBackup.index < laterIndex,
  );
  const beforeGoal = eligible.filter((fullBackup) => !mayBeAfterGoal(fullBackup, goal));
  return [
    ...beforeGoal.toReversed(),
    ...eligible.filter((fullBackup) => mayBeAfterGoal(fullBackup, goal)),
  ];
}

export async function replayTo(
  source: ArchiveSource,
  lineage: Lineage,
  goal: Goal,
): Promise<ReplayResult | ArchiveRefusal> {
  const { folder } = lineage;
  const { timeMs: goalMs = Infinity, earlierIndex = 0 } = goal;
  const backupLoadProblems: ArchiveProblem[] = [];
  let failure: BrokenArchive = { kind: "broken", problems: [], newest: null };
  for (const fullBackup of candidateBackups(lineage, goal)) {
    // If a replay has already failed at missing or damaged log entries, skip older backups. Their
    // replay would need the same entries.
    if (failure.newest !== null && !mayBeAfterGoal(fullBackup, goal)) continue;
    const replay = await ArchiveReplay.load(source, lineage, fullBackup);
    if ("what" in replay) {
      backupLoadProblems.push(replay);
      continue;
    }
    if (replay.earliestRestorableMs > goalMs && fullBackup.index > earlierIndex) continue;
    const outcome = await replay.run(goal);
    const { index, revision, timeMs } = replay.lastGoodPosition;
    const stopReason = outcome === "end" ? problemAtEnd(lineage, goal, index) : outcome;
    // The replay may have stopped at a damaged or missing entry. Accept it anyway if the goal is
    // exactly the time of the last intact entry. This gives the operator a way to restore every
    // intact entry. Asking for a revision could miss the last ones, because changes to users or
    // leases do not raise the revision.
    const isAtGoalTime = replay.isStateValid && goal.timeMs === timeMs;
    if (stopReason === "goal" || isAtGoalTime) {
      const warnings = warningsFor(fullBackup, goal, [...failure.problems, ...backupLoadProblems]);
      if (stopReason === "goal") {
        warnings.push(...(await clockSkewWarnings(source, lineage, goal)));
      } else warnings.push(withNote(stopReason, TRUNCATED_NOTE));
      return finishReplay(source, lineage, goal, { replay, warnings, isAtEnd: outcome === "end" });
    }
    const newest = {
      folder,
      revision,
      timeMs,
      ...(replay.store.machine === null ? {} : { hasStateMachine: true }),
    };
    failure = { kind: "broken", problems: [stopReason], newest };
  }
  return explainFailure(source, lineage, {
    ...failure,
    problems: [...failure.problems, ...backupLoadProblems],
  });
}

async function finishReplay(
  source: ArchiveSource,
  lineage: Lineage,
  goal: Goal,
  finishedReplay: { replay: ArchiveReplay; warnings: ArchiveProblem[]; isAtEnd: boolean },
): Promise<ReplayResult | ArchiveRefusal> {
  const { folder, head } = lineage;
  const { replay, warnings: bypassed, isAtEnd } = finishedReplay;
  const { revision, timeMs: reachedMs } = replay.lastGoodPosition;
  const untilMs = isAtEnd
    ? Math.max(await completeUntilMs(source, lineage), replay.lastCommandTimeMs)
    : null;
  const restored = { kind: "restored", folder, bypassed, backup: replay.backup() } as const;
  const { timeMs } = goal;
  if (timeMs === undefined) return { ...restored, untilMs, isApproximate: false };
  // The archive is complete only up to `untilMs`, so refuse a later time. The exception is
  // `reachedMs`, the highest timestamp replayed: asking for that time selects the end of the log.
  // `reachedMs` can exceed `untilMs` if a clock was set back.
  if (untilMs !== null && timeMs > untilMs && timeMs !== reachedMs) {
    return outOfRangeRefusal(source, lineage, untilMs);
  }
  if (isGoalAfterArchiveEnd(head, goal, revision)) {
    return outOfRangeRefusal(source, lineage, await completeUntilMs(source, lineage));
  }
  // Check the store's history too: a clock may have gone back during a period that the archived log
  // does not cover.
  if (hasChangeAfter(replay.store, timeMs)) {
    return { kind: "clockWentBack", folder, revisions: [revision] };
  }
  const isEndTimeUncertain =
    isAtEnd && timeMs > replay.lastCommandTimeMs && !("what" in head) && head.isLeaderTime !== true;
  return {
    ...restored,
    untilMs: null,
    isApproximate: replay.isStopTimeApproximate || isEndTimeUncertain,
  };
}

/**
 * Warns if the restored state may lack changes from before the goal's time. The replay stops at the
 * first entry dated after the goal. If a clock was then set back, later entries could again be
 * dated before the goal. If the archive lacks some of the later entries, this case cannot be ruled
 * out.
 */
async function clockSkewWarnings(
  source: ArchiveSource,
  lineage: Lineage,
  { timeMs = 0, laterIndex = Infinity }: Goal,
): Promise<ArchiveProblem[]> {
  if (laterIndex === Infinity) return [];
  const { folder, head } = lineage;
  const index = await firstMissingIndex(source, lineage, laterIndex);
  if (index !== null) {
    const what = `it has a later gap, at entry ${index}. ${CLOCK_SKEW_NOTE}`;
    return [{ name: inFolder(folder, "log"), index, what }];
  }
  if ("what" in head) return [withNote(head, CLOCK_SKEW_NOTE)];
  if (head.index < laterIndex || (await completeUntilMs(source, lineage)) >= timeMs) return [];
  const what = `it is dated before that time. ${CLOCK_SKEW_NOTE}`;
  return [{ name: headName(folder), index: head.index, what }];
}

/**
 * Detects a goal time that is past the end of the archive, even though the replay stopped at an
 * entry dated after the goal. That can happen if the leader's clock was set back. For example, an
 * entry that changes no key is dated 10:10. The clock is then set back, and the head records 10:00
 * as the archive's end. A goal of 10:05 is before that entry, but past the end.
 */
function isGoalAfterArchiveEnd(
  head: Lineage["head"],
  { timeMs = 0, laterIndex = Infinity }: Goal,
  revision: number,
): boolean {
  if ("what" in head || head.isLeaderTime !== true) return false;
  return head.index >= laterIndex && head.revision === revision && head.timeMs < timeMs;
}

/** Explains why no full backup led to the goal. */
async function explainFailure(
  source: ArchiveSource,
  lineage: Lineage,
  failure: BrokenArchive,
): Promise<ArchiveRefusal> {
  if (lineage.fullBackups.length === 0) {
    return { ...failure, problems: [noFullBackupProblem(lineage)] };
  }
  const [firstProblem] = failure.problems;
  if (firstProblem === undefined) {
    const untilMs = await completeUntilMs(source, lineage);
    return outOfRangeRefusal(source, lineage, untilMs === 0 ? lineage.end.timeMs : untilMs);
  }
  const isOnlyGap = failure.problems.every(({ isGap }) => isGap === true);
  const afterGap = isOnlyGap
    ? await firstRestorablePointAfter(source, lineage, firstProblem.index)
    : null;
  return afterGap === null ? failure : { ...failure, afterGap };
}

async function outOfRangeRefusal(
  source: ArchiveSource,
  lineage: Lineage,
  untilMs: number,
): Promise<ArchiveRefusal> {
  const from = await firstRestorablePointAfter(source, lineage, 0);
  const to = { ...lineage.end, timeMs: Math.max(untilMs, from?.timeMs ?? 0) };
  return {
    kind: "outside",
    histories: [{ folder: lineage.folder, span: from === null ? null : { from, to } }],
  };
}

async function firstRestorablePointAfter(
  source: ArchiveSource,
  lineage: Lineage,
  index: number,
): Promise<ArchivePoint | null> {
  for (const fullBackup of lineage.fullBackups.filter((backup) => backup.index > index)) {
    const replay = await ArchiveReplay.load(source, lineage, fullBackup);
    if ("what" in replay) continue;
    // With this goal, the replay applies no command. It only reads the first timestamp in the log
    // after the backup, and uses that timestamp to correct `replay.backupTimeMs`.
    await replay.run({ timeMs: -Infinity });
    return { revision: fullBackup.revision, timeMs: replay.backupTimeMs };
  }
  return null;
}

function warningsFor(
  fullBackup: ArchivePart,
  goal: Goal,
  earlierProblems: readonly ArchiveProblem[],
): ArchiveProblem[] {
  if (!mayBeAfterGoal(fullBackup, goal)) {
    return earlierProblems.map((problem) => withNote(problem, SAME_STATE_NOTE));
  }
  const noOlderBackupProblem = {
    name: fullBackup.name,
    index: fullBackup.index,
    what: "nothing older is archived",
  };
  const isGoalBeforeArchivedLog = earlierProblems.length === 0 && goal.earlierIndex === 0;
  return (isGoalBeforeArchivedLog ? [noOlderBackupProblem] : earlierProblems).map((problem) =>
    withNote(problem, LATE_BACKUP_NOTE),
  );
}

function withNote(problem: ArchiveProblem, note: string): ArchiveProblem {
  return { ...problem, what: `${problem.what}. ${note}` };
}

export function noFullBackupProblem({ folder }: Lineage): ArchiveProblem {
  const what = "there is no full backup: it was lost, or the archiver has not finished the first";
  return { name: inFolder(folder, "full"), what, index: Infinity };
}

/**
 * Checks a replay that reached the last archived entry. Returns "goal" if that counts as reaching
 * the goal, and otherwise the problem. An unreadable head is a problem, because only the head shows
 * whether the archived log is complete.
 */
function problemAtEnd(
  { folder, head, fullBackups }: Lineage,
  goal: ArchiveGoal,
  index: number,
): ArchiveProblem | "goal" {
  if ("what" in head) return head;
  // A later full backup proves that the log continued, even if the archiver died before it updated
  // the head.
  const hasNoLaterBackup = fullBackups.every((fullBackup) => fullBackup.index <= index);
  if (hasNoLaterBackup && goal.revision === undefined) return "goal";
  return { name: inFolder(folder, "log"), what: `it ends at index ${index}`, index };
}
