/* Messages for the commands that restore or check an archive. An archive is a continuous backup. */
import type {
  ArchivePoint,
  ArchiveProblem,
  ArchiveRefusal,
  ArchiveSpan,
} from "@quorate/wire/backup";

import { CommandError } from "../shell/errors.ts";
import { quoteForShell } from "../shell/shell-word.ts";

export function pathInArchive(location: string, name: string): string {
  return name === "" ? location : `${location}/${name}`;
}

export function timeText(timeMs: number): string {
  const time = new Date(timeMs);
  return Number.isNaN(time.getTime()) ? String(timeMs) : time.toISOString();
}

export function restorePointText({ revision, timeMs }: ArchivePoint): string {
  return `revision ${revision} (${timeText(timeMs)})`;
}

export function restorableSpanText({ from, to }: ArchiveSpan): string {
  return `${restorePointText(from)} to ${restorePointText(to)}`;
}

export function problemText(location: string, { name, what }: ArchiveProblem): string {
  return `${pathInArchive(location, name)}: ${what}`;
}

/**
 * Returns two alternative flags to suggest for restoring up to the given point: by time (`--to`)
 * and by revision (`--to-rev`). Both restore the same keys. They differ if users or leases changed
 * after the last write to a key. Such changes do not advance the revision, so only `--to` restores
 * them.
 */
export function restorePointFlags({ revision, timeMs, hasStateMachine }: ArchivePoint): string[] {
  const byTime = `--to ${timeText(timeMs)}   (restores that point)`;
  if (hasStateMachine === true) return [byTime];
  return [
    byTime,
    `--to-rev ${revision}   (the same keys, without later changes of users and leases)`,
  ];
}

export function isEmptyPoint({ revision, hasStateMachine }: ArchivePoint): boolean {
  return revision === 0 && hasStateMachine !== true;
}

export function noArchiveError(location: string): CommandError {
  return new CommandError("notFound", `there is no archive in ${location}`, {
    try: ["name the directory or bucket that the archiver writes to, or a backup file"],
  });
}

/**
 * The error for a `--to` time that matches no single state, because a leader's clock passed that
 * time and was then set back. `revisions` are the alternatives to suggest for `--to-rev`.
 */
function clockWentBackError(fromFlag: string, revisions: readonly number[]): CommandError {
  return new CommandError(
    "failed",
    "a leader's clock went back across that time, so nothing was restored",
    {
      why: [
        "a change with a later time precedes changes with earlier ones, so no state matches it",
      ],
      try: [
        ...revisions
          .filter((revision) => revision > 0)
          .map(
            (revision) =>
              `repeat this command with ${fromFlag} --to-rev ${revision}   (a moment at which the clock showed that time)`,
          ),
        "quorate history KEY   (shows the revision of a mistake: --to-rev must be below it)",
      ],
    },
  );
}

/** Null unless a part has a newer format. Suggests no earlier point, which would drop intact writes. */
export function newerFormatError(
  code: "failed" | "checkFailed",
  location: string,
  problems: readonly ArchiveProblem[],
): CommandError | null {
  const problem = problems.find(({ isNewerFormat }) => isNewerFormat === true);
  if (problem === undefined) return null;
  return new CommandError(code, `this version of Quorate cannot read all of ${location}`, {
    why: [problemText(location, problem)],
    try: ["upgrade Quorate, and repeat this command"],
  });
}

export function restoreRefusedError(location: string, refusal: ArchiveRefusal): CommandError {
  const fromFlagFor = (folder: string): string =>
    `--from ${quoteForShell(pathInArchive(location, folder))}`;
  const statusSuggestion = `quorate snapshot status ${quoteForShell(location)}   (shows what can be restored)`;
  if (refusal.kind === "clockWentBack") {
    return clockWentBackError(fromFlagFor(refusal.folder), refusal.revisions);
  }
  if (refusal.kind === "broken") {
    const { problems, newest, afterGap } = refusal;
    const tooNew = newerFormatError("failed", location, problems);
    if (tooNew !== null) return tooNew;
    const why = problems.slice(0, 2).map((problem) => problemText(location, problem));
    if (afterGap !== undefined && newest !== null) {
      const suggestRetryAt = (point: ArchivePoint, side: string): string =>
        `repeat this command with ${fromFlagFor(newest.folder)} --to ${timeText(point.timeMs)}   (revision ${point.revision}, the ${side} the gap)`;
      const beforeGapSuggestions = isEmptyPoint(newest)
        ? []
        : [suggestRetryAt(newest, "last point before")];
      return new CommandError(
        "failed",
        "that point is in a gap of the archive, so nothing was restored",
        {
          why,
          try: [
            ...beforeGapSuggestions,
            suggestRetryAt(afterGap, "first point after"),
            statusSuggestion,
          ],
        },
      );
    }
    const message = `a part of the archive is missing or damaged, so nothing was restored`;
    if (newest === null || isEmptyPoint(newest)) {
      return new CommandError("failed", message, { why, try: [statusSuggestion] });
    }
    return new CommandError("failed", message, {
      why: [...why, `the newest restorable point before that part is ${restorePointText(newest)}`],
      try: [
        ...restorePointFlags(newest).map(
          (flag) => `repeat this command with ${fromFlagFor(newest.folder)} ${flag}`,
        ),
        statusSuggestion,
      ],
    });
  }
  if (refusal.histories.length === 0) return noArchiveError(location);
  const choices = refusal.histories.map(
    ({ folder, span }) =>
      `${fromFlagFor(folder)}   (${span === null ? "no full backup" : restorableSpanText(span)})`,
  );
  return refusal.kind === "ambiguous"
    ? new CommandError("usage", `${location} has several clusters or lineages: choose one`, {
        why: ["nothing was restored", "each shows its oldest and newest point, and may have gaps"],
        try: [...choices, statusSuggestion],
      })
    : new CommandError("failed", `the archive does not reach that point, so nothing was restored`, {
        why: refusal.histories.flatMap(({ span }) =>
          span === null ? [] : `it has ${restorableSpanText(span)}, perhaps with gaps`,
        ),
        try: [
          "choose a point that it has, or leave out --to and --to-rev for its newest state",
          statusSuggestion,
        ],
      });
}
