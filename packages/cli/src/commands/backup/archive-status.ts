import type { ArchivePoint, ArchiveProblem, CheckedLineage } from "@quorate/wire/backup";

import type { CommandContext } from "../../input/context.ts";
import { jsonCount, type JsonValue } from "../../output/json.ts";
import { runArchiveJob } from "../../restore/archive-job.ts";
import {
  restorePointFlags,
  isEmptyPoint,
  newerFormatError,
  noArchiveError,
  pathInArchive,
  restorePointText,
  problemText,
  restorableSpanText,
  timeText,
} from "../../restore/archive-wording.ts";
import { CommandError } from "../../shell/errors.ts";
import { quoteForShell } from "../../shell/shell-word.ts";

/**
 * Prints `quorate snapshot status` for an archive, which is a continuous backup. Each restore or
 * recovery starts a new history of the cluster, called a lineage. For each lineage, the report
 * lists the ranges of revisions that can be restored, and any gaps or damaged files.
 */
export async function printArchiveStatus(context: CommandContext, location: string): Promise<void> {
  const { printer } = context;
  const lineages = await runArchiveJob<CheckedLineage[]>(context, location, null);
  if (lineages.length === 0) throw noArchiveError(location);
  const damage = lineages.flatMap(({ problems }) => problems.filter(({ isGap }) => isGap !== true));
  if (damage.length === 0) printer.line(`✓ ${location} is an intact archive.`);
  for (const lineage of lineages) printLineage(context, location, lineage);
  printer.printJsonDocument("ArchiveStatus", {
    archive: location,
    intact: damage.length === 0,
    histories: lineages.map((lineage) => lineageToJson(location, lineage)),
  });
  if (damage.length === 0) return;
  const tooNew = newerFormatError("checkFailed", location, damage);
  if (tooNew !== null) throw tooNew;
  const why = damage.slice(0, 2).map((problem) => problemText(location, problem));
  const restorableLineages = lineages.filter(({ spans }) =>
    spans.some(({ to }) => !isEmptyPoint(to)),
  );
  // An archive can hold several lineages, even of different clusters. For the restore advice,
  // prefer a lineage that has problems and has not been replaced.
  const lineage =
    restorableLineages.findLast(({ isReplaced, problems }) => !isReplaced && problems.length > 0) ??
    restorableLineages.at(-1);
  const newestPoint = lineage?.spans.at(-1)?.to;
  const message = `${location} has missing or damaged parts`;
  if (lineage === undefined || newestPoint === undefined) {
    throw new CommandError("checkFailed", message, {
      why: [...why, "no revision can be restored"],
    });
  }
  const quotedLineagePath = quoteForShell(pathInArchive(location, lineage.folder));
  throw new CommandError("checkFailed", message, {
    why: [...why, `the newest restorable point is ${restorePointText(newestPoint)}`],
    try: restorePointFlags(newestPoint).map(
      (flag) => `quorate init --from ${quotedLineagePath} ${flag}`,
    ),
  });
}

function labelOf({ isNewerFormat }: ArchiveProblem): string {
  return isNewerFormat === true ? "too new" : "damaged";
}

function lineageToJson(location: string, lineage: CheckedLineage): JsonValue {
  return {
    path: pathInArchive(location, lineage.folder),
    replaced: lineage.isReplaced,
    spans: lineage.spans.map(({ from, to }) => ({
      from: restorePointToJson(from),
      to: restorePointToJson(to),
    })),
    problems: lineage.problems.map(({ name, what, isGap = false }) => ({
      path: pathInArchive(location, name),
      kind: isGap ? "gap" : "damaged",
      message: what,
    })),
  };
}

function restorePointToJson({ revision, timeMs }: ArchivePoint): JsonValue {
  return { revision: jsonCount(revision), time: timeText(timeMs) };
}

function printLineage(
  { printer }: CommandContext,
  location: string,
  { folder, isReplaced, spans, problems }: CheckedLineage,
): void {
  const printRow = (name: string, text: string): void =>
    printer.line(`  ${name.padEnd(12)} ${text}`);
  printRow(
    "lineage",
    `${pathInArchive(location, folder)}${isReplaced ? " (replaced by a later one)" : ""}`,
  );
  for (const span of spans) printRow("restorable", restorableSpanText(span));
  // Commands need not raise the revision, so the archive would otherwise seem empty.
  if (spans.some(({ to }) => to.hasStateMachine === true)) {
    printRow("application", "its state is included");
  }
  for (const problem of problems) {
    if (problem.isGap === true) printRow("gap", problem.what);
    else printRow(labelOf(problem), problemText(location, problem));
  }
}
