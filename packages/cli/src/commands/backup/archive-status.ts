import type { ArchivePoint, CheckedLineage } from "@quorate/wire/backup";

import type { CommandContext } from "../../input/context.ts";
import { jsonCount, type JsonValue } from "../../output/json.ts";
import { runArchiveJob } from "../../restore/archive-job.ts";
import {
  restorePointFlags,
  noArchiveError,
  pathIn,
  pointText,
  problemText,
  spanText,
  timeText,
} from "../../restore/archive-wording.ts";
import { CommandError } from "../../shell/errors.ts";
import { quoteForShell } from "../../shell/shell-word.ts";

/**
 * Prints `quorate snapshot status` for an archive. The report has a section for each lineage, which
 * is a cluster's history between restores or recoveries.
 */
export async function printArchiveStatus(context: CommandContext, location: string): Promise<void> {
  const { printer } = context;
  const lineages = await runArchiveJob<CheckedLineage[]>(context, location, null);
  if (lineages.length === 0) throw noArchiveError(location);
  const damage = lineages.flatMap(({ problems }) => problems.filter(({ isGap }) => isGap !== true));
  if (damage.length === 0) printer.line(`✓ ${location} is an intact archive.`);
  for (const { folder, isReplaced, spans, problems } of lineages) {
    const row = (name: string, text: string): void => printer.line(`  ${name.padEnd(12)} ${text}`);
    row("lineage", `${pathIn(location, folder)}${isReplaced ? " (replaced by a later one)" : ""}`);
    for (const span of spans) row("restorable", spanText(span));
    for (const problem of problems) {
      if (problem.isGap === true) row("gap", problem.what);
      else row("damaged", problemText(location, problem));
    }
  }
  printer.document("ArchiveStatus", {
    archive: location,
    intact: damage.length === 0,
    histories: lineages.map((lineage) => lineageFields(location, lineage)),
  });
  if (damage.length === 0) return;
  const why = damage.slice(0, 2).map((problem) => problemText(location, problem));
  const usable = lineages.filter(({ spans }) => (spans.at(-1)?.to.revision ?? 0) > 0);
  // An archive can hold several lineages, even of different clusters. For the restore advice,
  // prefer a lineage that has problems and has not been replaced.
  const lineage =
    usable.findLast(({ isReplaced, problems }) => !isReplaced && problems.length > 0) ??
    usable.at(-1);
  const newest = lineage?.spans.at(-1)?.to;
  const message = `${location} has missing or damaged parts`;
  if (lineage === undefined || newest === undefined) {
    throw new CommandError("checkFailed", message, {
      why: [...why, "no revision can be restored"],
    });
  }
  const from = quoteForShell(pathIn(location, lineage.folder));
  throw new CommandError("checkFailed", message, {
    why: [...why, `the newest restorable point is ${pointText(newest)}`],
    try: restorePointFlags(newest).map((flag) => `quorate init --from ${from} ${flag}`),
  });
}

function lineageFields(location: string, lineage: CheckedLineage): JsonValue {
  return {
    path: pathIn(location, lineage.folder),
    replaced: lineage.isReplaced,
    spans: lineage.spans.map(({ from, to }) => ({ from: pointFields(from), to: pointFields(to) })),
    problems: lineage.problems.map(({ name, what, isGap = false }) => ({
      path: pathIn(location, name),
      kind: isGap ? "gap" : "damaged",
      message: what,
    })),
  };
}

function pointFields({ revision, timeMs }: ArchivePoint): JsonValue {
  return { revision: jsonCount(revision), time: timeText(timeMs) };
}
