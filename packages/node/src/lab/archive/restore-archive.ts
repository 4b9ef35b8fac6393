/* Chooses the history and the full backup from which an archive's state is replayed. */
import type {
  ArchiveGoal,
  ArchivePart,
  ArchiveProblem,
  ArchiveRefusal,
  ArchiveSpan,
  LaterHistory,
  RestoredArchive,
} from "@quorate/wire/backup";
import { inFolder, parseHistoryName } from "@quorate/wire/backup";
import { KvRestorer } from "../../kv/snapshot/kv-restorer.ts";
import type { ArchiveSource, History } from "./archive-catalog.ts";
import { findHistories, highestOf, successorsOf } from "./archive-catalog.ts";
import { readFull } from "./archive-parts.ts";
import { ArchiveReplay } from "./archive-replay.ts";

const ATTEMPTS_MAX = 3;
const SAME = "Other parts gave the same state";
const LATE =
  "A later full backup gave the same keys, but its users and leases may be newer than that revision";
const CUT = "The state has the intact changes, and may lack others of their last millisecond";

type Replayed = Omit<RestoredArchive, "later"> & { readonly backup: Iterable<Uint8Array> };
type Broken = Extract<ArchiveRefusal, { kind: "broken" }>;

export async function restoreArchive(
  source: ArchiveSource,
  goal: ArchiveGoal,
): Promise<(RestoredArchive & Replayed) | ArchiveRefusal> {
  let histories = await findHistories(source);
  for (let attempts = 1; ; attempts += 1) {
    const history = choose(histories, goal);
    if ("kind" in history) return history;
    const result = await replayTo(source, history, goal);
    // The archiver may have gone on meanwhile.
    const now = await findHistories(source);
    if (result.kind === "restored") {
      return { ...result, later: await laterThan(source, history, [...histories, ...now]) };
    }
    // It may also have replaced the full backup, and deleted the parts that this attempt needed.
    if (attempts === ATTEMPTS_MAX || fullNames(now) === fullNames(histories)) {
      const hasFallback = result.newest === null && isNewest(goal);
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

function choose(histories: readonly History[], goal: ArchiveGoal): History | ArchiveRefusal {
  // A history that outlived its successors may be the real one, and they only rehearsals.
  const current = histories.filter((history) =>
    successorsOf(history, histories).every(({ end }) => end.timeMs < history.end.timeMs),
  );
  const fitting =
    current.length !== 1 || isNewest(goal)
      ? current
      : histories.filter((history) => includes(spanOf(history), goal));
  const [only] = fitting;
  if (only !== undefined && fitting.length === 1) return only;
  return {
    kind: only === undefined ? "outside" : "ambiguous",
    histories: histories
      .toSorted((left, right) => right.end.timeMs - left.end.timeMs)
      .map((history) => ({ folder: history.folder, span: spanOf(history) })),
  };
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

/**
 * The full backups to try, best first. A revision means the moment when it was made, so a backup at
 * that very revision comes last: users and leases may have changed before it was taken.
 */
function basesFor({ fulls }: History, { revision, timeMs = Infinity }: ArchiveGoal): ArchivePart[] {
  if (revision !== undefined) {
    const before = fulls.filter((full) => full.revision < revision).toReversed();
    return [...before, ...fulls.filter((full) => full.revision === revision)];
  }
  // After a clock was set back, a backup with an earlier time may have later changes.
  const firstLater = fulls.findIndex((full) => full.timeMs > timeMs);
  return fulls.slice(0, firstLater === -1 ? undefined : firstLater).toReversed();
}

async function replayTo(
  source: ArchiveSource,
  history: History,
  goal: ArchiveGoal,
): Promise<Replayed | Broken> {
  const { folder } = history;
  const bypassed: ArchiveProblem[] = [];
  let broken: Broken = { kind: "broken", problems: [], newest: null };
  for (const full of basesFor(history, goal)) {
    // An older backup needs the same segments.
    if (broken.newest !== null && full.revision !== goal.revision) continue;
    const replay = await ArchiveReplay.load(source, history, full);
    if ("what" in replay) {
      bypassed.push(replay);
      continue;
    }
    const outcome = await replay.run(goal);
    const { index, revision, timeMs } = replay.reached;
    const problem = outcome === "end" ? problemAtEnd(history, goal, index) : outcome;
    // Otherwise no flag could name the changes of users and leases after the last revision.
    const isLastMoment = replay.isSound && goal.timeMs === timeMs;
    if (problem === "goal" || isLastMoment) {
      const effect = full.revision === goal.revision ? LATE : SAME;
      const warnings = [...broken.problems, ...bypassed].map((part) => withEffect(part, effect));
      if (problem !== "goal") warnings.push(withEffect(problem, CUT));
      return restoredBy(replay, history, goal, warnings);
    }
    broken = { kind: "broken", problems: [problem], newest: { folder, revision, timeMs } };
  }
  const problems = [...broken.problems, ...bypassed];
  if (problems.length === 0) problems.push(noFullBackup(history));
  const gap = problems.every(({ isGap }) => isGap === true) ? problems[0] : undefined;
  for (const full of history.fulls.filter(({ index }) => index > (gap?.index ?? Infinity))) {
    const read = await readFull(source, history, full, new KvRestorer(null));
    if ("what" in read) continue;
    return { ...broken, problems, afterGap: { revision: full.revision, timeMs: full.timeMs } };
  }
  return { ...broken, problems };
}

function restoredBy(
  replay: ArchiveReplay,
  { folder, head }: History,
  goal: ArchiveGoal,
  bypassed: readonly ArchiveProblem[],
): Replayed {
  const { isApproximate, reached } = replay;
  const untilMs =
    isNewest(goal) && !("what" in head) ? Math.max(head.timeMs, reached.timeMs) : null;
  return { kind: "restored", folder, untilMs, isApproximate, bypassed, backup: replay.backup() };
}

function withEffect(problem: ArchiveProblem, effect: string): ArchiveProblem {
  return { ...problem, what: `${problem.what}. ${effect}` };
}

export function noFullBackup({ folder }: History): ArchiveProblem {
  const what = "there is no full backup: it was lost, or the archiver has not finished the first";
  return { name: inFolder(folder, "full"), what, index: Infinity };
}

/** Only the head tells whether the end of the log is the end of the history. */
function problemAtEnd(
  { folder, head, fulls }: History,
  goal: ArchiveGoal,
  index: number,
): ArchiveProblem | "goal" {
  if ("what" in head) return head;
  // A later backup shows that the history went on, even if the archiver died before it wrote the head.
  const isLast = fulls.every((full) => full.index <= index);
  if (isLast && goal.revision === undefined && (goal.timeMs ?? 0) <= head.timeMs) return "goal";
  return { name: inFolder(folder, "log"), what: `it ends at index ${index}`, index };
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
