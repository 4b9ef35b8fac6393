import { writeFileSync } from "node:fs";
import { Option } from "commander";

import { type CommandLine, durationArgument } from "../../shell/command-line.ts";
import type { CommandContext } from "../../shell/context.ts";
import { formatDuration } from "../../shell/durations.ts";
import { CommandError } from "../../shell/errors.ts";
import { openInput, pathOf } from "../../shell/input-file.ts";
import { onFile } from "../../local-cluster/file-failure.ts";
import { readRecording } from "../../recording/recording-file.ts";
import { reportPage } from "../../recording/report-page.ts";
import { summarize } from "../../recording/run-summary.ts";
import { checkOutputs, recordTo, withScratchFile } from "./recording-run.ts";

const EXAMPLES = `
Examples:
  quorate report run.html --from run.jsonl
  quorate report run.html --from run.jsonl --at 12s --at 40s
  quorate report now.html --for 30s            records the running cluster first
`;

interface ReportFlags {
  readonly from?: string;
  readonly for: number;
  readonly at?: readonly number[];
}

async function report(
  context: CommandContext,
  file: string,
  flags: ReportFlags,
  scratch: string,
): Promise<void> {
  // Whoever names the recording here by mistake must not lose it.
  if (!/\.html?$/iu.test(file)) {
    throw new CommandError("usage", `${file} is no name for a page: it must end in .html`, {
      try: ["quorate report run.html --from run.jsonl"],
    });
  }
  checkOutputs([file], true, flags.from);
  const path = flags.from ?? scratch;
  if (flags.from === undefined) await recordTo(context, path, flags.for);
  context.printer.progress("reading the recording");
  const run = await summarize(readRecording(await openInput(context, path), path), flags.at ?? []);
  onFile(file, "written", () => writeFileSync(pathOf(file), reportPage(run)));
  const durationMs = Math.round(run.last.atMs - run.last.startMs);
  context.printer.line(
    `✓ Wrote ${file}, of ${formatDuration(durationMs)}. Elections: ${run.elections.length}.`,
  );
  context.printer.document("ReportResult", { file, durationMs, elections: run.elections.length });
}

export function addReportCommand({ program, act }: CommandLine): void {
  program
    .command("report")
    .summary("write a web page of a recorded run")
    .description("Writes one page with roles over time, elections, commit latency and the logs.")
    .argument("<file>", "the page, such as run.html; it is replaced")
    .option("--from <file>", "a recording")
    .addOption(
      new Option("--for <duration>", "without one: record this long")
        .default(10_000, "10s")
        .argParser(durationArgument)
        .conflicts("from"),
    )
    .option(
      "--at <duration>",
      "draw the logs this long after the start; may be repeated",
      (text: string, before: readonly number[] | undefined) => [
        ...(before ?? []),
        durationArgument(text),
      ],
    )
    .addHelpText("after", EXAMPLES)
    .action((file: string, flags: ReportFlags) =>
      act((context) =>
        withScratchFile(context, (scratch) => report(context, file, flags, scratch)),
      ),
    );
}
