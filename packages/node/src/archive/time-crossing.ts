import type { LogIndex } from "@quorate/wire";
import type { ArchiveRefusal } from "@quorate/wire/backup";
import type { ArchiveSource, Lineage } from "./archive-catalog.ts";
import { ArchiveReplay } from "./archive-replay.ts";
import type { EntryRun } from "./archive-times.ts";

/**
 * The position in the log at which the entries' timestamps pass a given time. Entries between the
 * two indexes have no timestamp, or are missing.
 */
export interface Crossing {
  /** The last entry at or before that time, or 0. */
  readonly earlierIndex: LogIndex;
  /** The first entry after that time, or Infinity. */
  readonly laterIndex: LogIndex;
}

/**
 * Finds the log position that separates all changes up to a restore's target time from all later
 * ones. `runs` divides the log into stretches of entries that are either all after that time
 * (`isLater`), or all at or before it. Normally there are at most two, but there are more if a
 * clock went back.
 * If several positions qualify, the last is returned, because the log may end or have a gap there.
 */
export async function findCrossing(
  source: ArchiveSource,
  lineage: Lineage,
  runs: readonly EntryRun[],
): Promise<Crossing | ArchiveRefusal> {
  const crossingBefore = (at: number): Crossing => ({
    earlierIndex: runs[at - 1]?.lastIndex ?? 0,
    laterIndex: runs[at]?.firstIndex ?? Infinity,
  });
  const start = runs[0]?.isLater === false ? 1 : 0;
  const outOfOrderRuns = runs.slice(start, runs.findLastIndex(({ isLater }) => !isLater) + 1);
  let crossing = crossingBefore(start);
  if (outOfOrderRuns.length === 0) return crossing;
  // A clock went back, so runs from before and after the target time alternate. A run that changed
  // neither keys nor users can go on either side of the crossing. Replay the log to find out which
  // runs changed something.
  let state = await stateAt(source, lineage, crossing.earlierIndex);
  let revisions = [state?.revision];
  let hasLaterChange = false;
  for (const [at, { lastIndex, isLater }] of outOfOrderRuns.entries()) {
    const previous = state;
    state = await stateAt(source, lineage, lastIndex);
    const hasChanged = state === null || state.version !== previous?.version;
    if (isLater) hasLaterChange ||= hasChanged;
    else if (!hasLaterChange) {
      [crossing, revisions] = [crossingBefore(start + at + 1), [state?.revision]];
    } else if (hasChanged) revisions.push(state?.revision);
  }
  if (revisions.length === 1) return crossing;
  const knownRevisions = new Set(revisions.filter((revision) => revision !== undefined));
  return { kind: "clockWentBack", folder: lineage.folder, revisions: [...knownRevisions] };
}

/**
 * The state after the entry at `index`, or the oldest archived state if `index` precedes that. Null
 * if it cannot be replayed.
 */
async function stateAt(
  source: ArchiveSource,
  lineage: Lineage,
  index: LogIndex,
): Promise<{ revision: number; version: string } | null> {
  const fullBackup = lineage.fullBackups.findLast(
    (backup, at) => at === 0 || backup.index <= index,
  );
  const replay =
    fullBackup === undefined ? null : await ArchiveReplay.load(source, lineage, fullBackup);
  if (replay === null || "what" in replay) return null;
  await replay.run({ timeMs: -Infinity, earlierIndex: index });
  const { revision, access } = replay.store;
  if (replay.reached.index < index) return null;
  return { revision, version: [revision, ...access.digest()].join() };
}
