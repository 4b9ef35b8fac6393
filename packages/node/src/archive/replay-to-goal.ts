/* Chooses the full backup from which one lineage is replayed, and judges where the replay has ended. */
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
import type { Crossing } from "./time-crossing.ts";

const SAME = "Other parts gave the same state";
const LATE =
  "A full backup gave the same keys, but its users and leases may be newer than that point";
const CUT = "The state has the intact changes, and may lack others of their last millisecond";
const UNSEEN =
  "If a leader's clock was ahead and then set back, the state may lack changes from before that time";

export type Replayed = Omit<RestoredArchive, "later"> & { readonly backup: Iterable<Uint8Array> };
export type Broken = Extract<ArchiveRefusal, { kind: "broken" }>;
/** A time comes with its place in the log. */
type Goal = ArchiveGoal & Partial<Crossing>;

/** Whether a backup may have the keys of the goal, with users and leases that have changed since. */
function isLate(full: ArchivePart, { revision, timeMs, earlierIndex = 0 }: Goal): boolean {
  if (timeMs === undefined) return full.revision === revision;
  // Its sender's clock may be slow, so only a stamp in the log shows that it precedes the time.
  return full.index > earlierIndex || (full.index === earlierIndex && full.timeMs > timeMs);
}

/** The full backups to try, best first. */
function basesFor({ fulls }: Lineage, goal: Goal): ArchivePart[] {
  const { revision = Infinity, laterIndex = Infinity } = goal;
  const bases = fulls.filter((full) => full.revision <= revision && full.index < laterIndex);
  const timely = bases.filter((full) => !isLate(full, goal));
  return [...timely.toReversed(), ...bases.filter((full) => isLate(full, goal))];
}

export async function replayTo(
  source: ArchiveSource,
  lineage: Lineage,
  goal: Goal,
): Promise<Replayed | ArchiveRefusal> {
  const { folder } = lineage;
  const { timeMs: goalMs = Infinity, earlierIndex = 0 } = goal;
  const bypassed: ArchiveProblem[] = [];
  let broken: Broken = { kind: "broken", problems: [], newest: null };
  for (const full of basesFor(lineage, goal)) {
    // An older backup needs the same segments.
    if (broken.newest !== null && !isLate(full, goal)) continue;
    const replay = await ArchiveReplay.load(source, lineage, full);
    if ("what" in replay) {
      bypassed.push(replay);
      continue;
    }
    if (replay.earliestMs > goalMs && full.index > earlierIndex) continue;
    const outcome = await replay.run(goal);
    const { index, revision, timeMs } = replay.reached;
    const problem = outcome === "end" ? problemAtEnd(lineage, goal, index) : outcome;
    // Otherwise no flag could name the changes of users and leases after the last revision.
    const isLastMoment = replay.isSound && goal.timeMs === timeMs;
    if (problem === "goal" || isLastMoment) {
      const warnings = warningsFor(full, goal, [...broken.problems, ...bypassed]);
      if (problem === "goal") warnings.push(...(await unseenAfter(source, lineage, goal)));
      else warnings.push(withEffect(problem, CUT));
      return conclude(source, lineage, goal, { replay, warnings, isAtEnd: outcome === "end" });
    }
    broken = { kind: "broken", problems: [problem], newest: { folder, revision, timeMs } };
  }
  return refuse(source, lineage, { ...broken, problems: [...broken.problems, ...bypassed] });
}

async function conclude(
  source: ArchiveSource,
  lineage: Lineage,
  goal: Goal,
  ended: { replay: ArchiveReplay; warnings: ArchiveProblem[]; isAtEnd: boolean },
): Promise<Replayed | ArchiveRefusal> {
  const { folder, head } = lineage;
  const { replay, warnings: bypassed, isAtEnd } = ended;
  const { revision, timeMs: reachedMs } = replay.reached;
  const untilMs = isAtEnd ? Math.max(await completeUntilMs(source, lineage), replay.stampMs) : null;
  const restored = { kind: "restored", folder, bypassed, backup: replay.backup() } as const;
  const { timeMs } = goal;
  if (timeMs === undefined) return { ...restored, untilMs, isApproximate: false };
  // The highest time names the end too, but says nothing of lower ones if a clock has gone back since.
  if (untilMs !== null && timeMs > untilMs && timeMs !== reachedMs) {
    return outside(source, lineage, untilMs);
  }
  if (isAfterHead(head, goal, revision)) {
    return outside(source, lineage, await completeUntilMs(source, lineage));
  }
  // The clock may also have gone back where the archive has no log.
  if (hasChangeAfter(replay.store, timeMs)) {
    return { kind: "clockWentBack", folder, revisions: [revision] };
  }
  const isUnproven =
    isAtEnd && timeMs > replay.stampMs && !("what" in head) && head.isLeaderTime !== true;
  return { ...restored, untilMs: null, isApproximate: replay.isApproximate || isUnproven };
}

/** Warns if unarchived changes with earlier stamps may follow the stamp at which a replay stopped. */
async function unseenAfter(
  source: ArchiveSource,
  lineage: Lineage,
  { timeMs = 0, laterIndex = Infinity }: Goal,
): Promise<ArchiveProblem[]> {
  if (laterIndex === Infinity) return [];
  const { folder, head } = lineage;
  const index = await firstMissingIndex(source, lineage, laterIndex);
  if (index !== null) {
    const what = `it has a later gap, at entry ${index}. ${UNSEEN}`;
    return [{ name: inFolder(folder, "log"), index, what }];
  }
  if ("what" in head) return [withEffect(head, UNSEEN)];
  if (head.index < laterIndex || (await completeUntilMs(source, lineage)) >= timeMs) return [];
  const what = `it is dated before that time. ${UNSEEN}`;
  return [{ name: headName(folder), index: head.index, what }];
}

/** Whether the later stamps changed no key, and the leader's clock has gone back below the time since. */
function isAfterHead(
  head: Lineage["head"],
  { timeMs = 0, laterIndex = Infinity }: Goal,
  revision: number,
): boolean {
  if ("what" in head || head.isLeaderTime !== true) return false;
  return head.index >= laterIndex && head.revision === revision && head.timeMs < timeMs;
}

/** Explains why no full backup led to the goal. */
async function refuse(
  source: ArchiveSource,
  lineage: Lineage,
  broken: Broken,
): Promise<ArchiveRefusal> {
  if (lineage.fulls.length === 0) return { ...broken, problems: [noFullBackup(lineage)] };
  const [first] = broken.problems;
  if (first === undefined) {
    const untilMs = await completeUntilMs(source, lineage);
    return outside(source, lineage, untilMs === 0 ? lineage.end.timeMs : untilMs);
  }
  const isOnlyGap = broken.problems.every(({ isGap }) => isGap === true);
  const afterGap = isOnlyGap ? await firstPointAfter(source, lineage, first.index) : null;
  return afterGap === null ? broken : { ...broken, afterGap };
}

async function outside(
  source: ArchiveSource,
  lineage: Lineage,
  untilMs: number,
): Promise<ArchiveRefusal> {
  const from = await firstPointAfter(source, lineage, 0);
  const to = { ...lineage.end, timeMs: Math.max(untilMs, from?.timeMs ?? 0) };
  return {
    kind: "outside",
    histories: [{ folder: lineage.folder, span: from === null ? null : { from, to } }],
  };
}

async function firstPointAfter(
  source: ArchiveSource,
  lineage: Lineage,
  index: number,
): Promise<ArchivePoint | null> {
  for (const full of lineage.fulls.filter((one) => one.index > index)) {
    const replay = await ArchiveReplay.load(source, lineage, full);
    if ("what" in replay) continue;
    // This applies nothing, but sees the next stamp.
    await replay.run({ timeMs: -Infinity });
    return { revision: full.revision, timeMs: replay.startMs };
  }
  return null;
}

function warningsFor(
  full: ArchivePart,
  goal: Goal,
  bypassed: readonly ArchiveProblem[],
): ArchiveProblem[] {
  if (!isLate(full, goal)) return bypassed.map((part) => withEffect(part, SAME));
  const oldest = { name: full.name, index: full.index, what: "nothing older is archived" };
  const isBeforeLog = bypassed.length === 0 && goal.earlierIndex === 0;
  return (isBeforeLog ? [oldest] : bypassed).map((part) => withEffect(part, LATE));
}

function withEffect(problem: ArchiveProblem, effect: string): ArchiveProblem {
  return { ...problem, what: `${problem.what}. ${effect}` };
}

export function noFullBackup({ folder }: Lineage): ArchiveProblem {
  const what = "there is no full backup: it was lost, or the archiver has not finished the first";
  return { name: inFolder(folder, "full"), what, index: Infinity };
}

/** Only the head tells whether the end of the log is the end of the lineage. */
function problemAtEnd(
  { folder, head, fulls }: Lineage,
  goal: ArchiveGoal,
  index: number,
): ArchiveProblem | "goal" {
  if ("what" in head) return head;
  // A later backup shows that the lineage went on, even if the archiver died before it wrote the head.
  const isLast = fulls.every((full) => full.index <= index);
  if (isLast && goal.revision === undefined) return "goal";
  return { name: inFolder(folder, "log"), what: `it ends at index ${index}`, index };
}
