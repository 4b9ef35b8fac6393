import type { LogIndex } from "@quorate/wire";
import type { ArchiveRefusal } from "@quorate/wire/backup";
import type { ArchiveSource, Lineage } from "./archive-catalog.ts";
import { ArchiveReplay } from "./archive-replay.ts";
import type { EntryRun } from "./archive-times.ts";

/**
 * The position in the log at which the entries' timestamps pass a given time. Entries between the
 * two indexes have no timestamp, or are missing.
 */
export interface LogPositionOfTime {
  /** The last entry at or before that time, or 0. */
  readonly earlierIndex: LogIndex;
  /** The first entry after that time, or Infinity. */
  readonly laterIndex: LogIndex;
}

/**
 * Finds where a point-in-time restore must cut the log. All changes up to the restore's target time
 * must lie before that position, and all later changes after it. If several positions qualify, the
 * last is returned, so that the caller can tell whether the log ends or has a gap there.
 *
 * @param lineage The archived history to search. Each restore or recovery of a cluster starts a
 * separate history.
 * @param runs The log, divided into runs of consecutive entries. A run lies either wholly after the
 * target time (`isLater`), or wholly at or before it. There are more than two runs only if a clock
 * went back.
 */
export async function findLogPositionAtTime(
  source: ArchiveSource,
  lineage: Lineage,
  runs: readonly EntryRun[],
): Promise<LogPositionOfTime | ArchiveRefusal> {
  const positionBeforeRun = (runIndex: number): LogPositionOfTime => ({
    earlierIndex: runs[runIndex - 1]?.lastIndex ?? 0,
    laterIndex: runs[runIndex]?.firstIndex ?? Infinity,
  });
  const firstLaterRunIndex = runs[0]?.isLater === false ? 1 : 0;
  const outOfOrderRuns = runs.slice(
    firstLaterRunIndex,
    runs.findLastIndex(({ isLater }) => !isLater) + 1,
  );
  let cutPosition = positionBeforeRun(firstLaterRunIndex);
  if (outOfOrderRuns.length === 0) return cutPosition;
  // A clock went back, so runs from before and after the target time alternate. A run that changed
  // none of the data can go on either side of the cut. Replay the log to find out which runs
  // changed something.
  let state = await stateAt(source, lineage, cutPosition.earlierIndex);
  let candidateRevisions = [state?.revision];
  let hasLaterChange = false;
  for (const [at, { lastIndex, isLater }] of outOfOrderRuns.entries()) {
    const previous = state;
    state = await stateAt(source, lineage, lastIndex);
    const hasChanged = state === null || state.fingerprint !== previous?.fingerprint;
    if (isLater) hasLaterChange ||= hasChanged;
    else if (!hasLaterChange) {
      [cutPosition, candidateRevisions] = [
        positionBeforeRun(firstLaterRunIndex + at + 1),
        [state?.revision],
      ];
    } else if (hasChanged) candidateRevisions.push(state?.revision);
  }
  if (candidateRevisions.length === 1) return cutPosition;
  const knownRevisions = new Set(candidateRevisions.filter((revision) => revision !== undefined));
  return { kind: "clockWentBack", folder: lineage.folder, revisions: [...knownRevisions] };
}

/**
 * Replays the archive up to the entry at `index`, and returns the store's state. If the archive
 * begins after `index`, returns the oldest archived state. Returns null if the replay fails.
 */
async function stateAt(
  source: ArchiveSource,
  lineage: Lineage,
  index: LogIndex,
): Promise<{ revision: number; fingerprint: string } | null> {
  const fullBackup = lineage.fullBackups.findLast(
    (backup, at) => at === 0 || backup.index <= index,
  );
  const replay =
    fullBackup === undefined ? null : await ArchiveReplay.load(source, lineage, fullBackup);
  if (replay === null || "what" in replay) return null;
  await replay.run({ timeMs: -Infinity, earlierIndex: index });
  const { revision, access, machine } = replay.store;
  if (replay.lastGoodPosition.index < index) return null;
  return { revision, fingerprint: [revision, machine?.version, ...access.digest()].join() };
}
