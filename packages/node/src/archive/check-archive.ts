import type {
  ArchivePart,
  ArchiveProblem,
  ArchiveSpan,
  CheckedLineage,
} from "@quorate/wire/backup";
import { listFulls } from "@quorate/wire/backup";
import { KvRestorer } from "../kv/snapshot/kv-restorer.ts";
import type { ArchiveSource, Lineage } from "./archive-catalog.ts";
import { findLineages, successorsOf } from "./archive-catalog.ts";
import { readFullBackup } from "./archive-parts.ts";
import { ArchiveReplay } from "./archive-replay.ts";
import { completeUntilMs } from "./archive-times.ts";
import { noFullBackupProblem } from "./replay-to-goal.ts";

/** A restorable span of revisions and times, and the index of its last log entry. */
type ReplayedSpan = ArchiveSpan & { readonly index: number };

/**
 * Verifies an archive's full backups and the log segments between them. Every restore or recovery
 * starts a new cluster history, called a lineage. Each lineage is checked separately, by replaying
 * its log from its oldest full backup. If a segment is missing or damaged, the replay resumes from
 * the next full backup.
 */
export async function checkArchive(source: ArchiveSource): Promise<CheckedLineage[]> {
  const lineages = await findLineages(source);
  const checked: CheckedLineage[] = [];
  for (const lineage of lineages.toSorted((left, right) => left.end.timeMs - right.end.timeMs)) {
    const isReplaced = successorsOf(lineage, lineages).length > 0;
    const result = await checkLineage(source, lineage);
    if (result !== null) checked.push({ folder: lineage.folder, isReplaced, ...result });
  }
  return checked;
}

/**
 * Returns the restorable spans of one lineage, and its missing or damaged files. Returns null if
 * the archive's retention policy deleted the lineage during the check.
 */
async function checkLineage(
  source: ArchiveSource,
  lineage: Lineage,
): Promise<Pick<CheckedLineage, "spans" | "problems"> | null> {
  const { head, folder } = lineage;
  /**
   * `head` is the lineage's metadata file. If that file could not be read, `head` is an
   * `ArchiveProblem` instead, whose `what` field describes the error.
   */
  const problems: ArchiveProblem[] = "what" in head ? [head] : [];
  if (lineage.fullBackups.length === 0) {
    return { spans: [], problems: [...problems, noFullBackupProblem(lineage)] };
  }
  const spans: ReplayedSpan[] = [];
  let { fullBackups } = lineage;
  let [lastCheckedBackupName, lastReplayedIndex] = ["", -1];
  for (
    let fullBackup;
    (fullBackup = firstBackupAfter(fullBackups, lastCheckedBackupName)) !== undefined;
  ) {
    lastCheckedBackupName = fullBackup.name;
    const { span, problem } = await checkBackupAndReplay(
      source,
      lineage,
      fullBackup,
      fullBackup.index <= lastReplayedIndex,
    );
    if (span !== undefined) spans.push(span);
    lastReplayedIndex = span?.index ?? lastReplayedIndex;
    if (problem === undefined) continue;
    // A damaged segment that spans a full backup's index is reported twice: by the replay from the
    // previous backup, and by the replay from this one. Keep only the later report, because
    // retention may delete the previous backup.
    const duplicateIndex = problems.findIndex(
      ({ name, what }) => name === problem.name && what === problem.what,
    );
    problems[duplicateIndex === -1 ? problems.length : duplicateIndex] = problem;
    // The problem may be a file that retention deleted during this check, after newer backups were
    // written. So list the backups again.
    fullBackups = await listFulls(source, folder);
  }
  const [oldest] = fullBackups;
  if (oldest === undefined) return null;
  const isRetained = ({ index }: { readonly index: number }): boolean => index >= oldest.index;
  return {
    spans: spans.filter(isRetained).map(({ from, to }) => ({ from, to })),
    // `isGap` marks entries that were never archived, and makes the problem count as harmless. A
    // gap is harmless only if a later full backup let the replay continue past it, so clear the
    // flag otherwise.
    problems: problems.filter(isRetained).map(({ index, isGap = false, ...rest }) => ({
      ...rest,
      index,
      isGap: isGap && index < lastReplayedIndex,
    })),
  };
}

/**
 * The first backup whose name sorts after `name`. Names sort by log index, and also distinguish a
 * damaged backup from its replacement at the same index.
 */
function firstBackupAfter(
  fullBackups: readonly ArchivePart[],
  name: string,
): ArchivePart | undefined {
  return fullBackups.find((fullBackup) => fullBackup.name > name);
}

/**
 * Verifies one full backup, and replays the log after it.
 * @param shouldSkipReplay Only verify the backup, because the replay from an earlier backup has
 * already covered that log.
 */
async function checkBackupAndReplay(
  source: ArchiveSource,
  lineage: Lineage,
  fullBackup: ArchivePart,
  shouldSkipReplay: boolean,
): Promise<{ span?: ReplayedSpan; problem?: ArchiveProblem }> {
  const replay = await (shouldSkipReplay
    ? readFullBackup(source, lineage, fullBackup, () => new KvRestorer(null))
    : ArchiveReplay.load(source, lineage, fullBackup));
  if (!(replay instanceof ArchiveReplay)) return "what" in replay ? { problem: replay } : {};
  const outcome = await replay.run({});
  const { index, revision, timeMs } = replay.lastGoodPosition;
  const untilMs = outcome === "end" ? await completeUntilMs(source, lineage) : 0;
  const from = { revision: fullBackup.revision, timeMs: replay.backupTimeMs };
  const to = {
    revision,
    timeMs: Math.max(timeMs, untilMs),
    ...(replay.store.machine === null ? {} : { hasStateMachine: true }),
  };
  const span = { from, to, index };
  return typeof outcome === "string" ? { span } : { span, problem: outcome };
}
