import { Option } from "commander";

import { type CommandLine, durationArgument } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { formatDuration } from "../../shell/durations.ts";
import { CommandError } from "../../shell/errors.ts";
import { openInput, pathOf } from "../../input/input-file.ts";
import { onFile } from "../../shell/file-failure.ts";
import { writePrivateFile } from "../../shell/private-file.ts";
import { RecordedEpisodes } from "../../playback/recorded-episodes.ts";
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
  // Protects a recording that is passed here by mistake from being overwritten.
  if (!/\.html?$/iu.test(file)) {
    throw new CommandError(
      "usage",
      `${file} is not a valid name for the report: it must end in .html`,
      {
        try: ["quorate report run.html --from run.jsonl"],
      },
    );
  }
  checkOutputs([file], true, flags.from);
  const path = flags.from ?? scratch;
  if (flags.from === undefined) await recordTo(context, path, flags.for);
  context.printer.progress("reading the recording");
  const recorded = new RecordedEpisodes();
  const recording = readRecording(await openInput(context, path), path, recorded);
  const run = await summarize(recording, flags.at ?? []);
  const write = await recorded.find("write", Infinity);
  const episodes = [...recorded.elections, ...(typeof write === "string" ? [] : [write])];
  onFile(file, "written", () => writePrivateFile(pathOf(file), reportPage(run, episodes)));
  const durationMs = Math.round(run.last.atMs - run.last.startMs);
  context.printer.line(
    `✓ Wrote ${file}, covering ${formatDuration(durationMs)}. Elections: ${run.elections.length}.`,
  );
  context.printer.document("ReportResult", { file, durationMs, elections: run.elections.length });
}

export function addReportCommand({ program, act }: CommandLine): void {
  program
    .command("report")
    .summary("write an HTML report of a recorded run")
    .description(
      "Writes an HTML page that shows faults and roles over time, elections, commit latency and the logs.",
    )
    .argument("<file>", "output file, such as run.html; overwritten if it exists")
    .option("--from <file>", "the recording to report on")
    .addOption(
      new Option("--for <duration>", "without --from, record the live cluster for this long")
        .default(10_000, "10s")
        .argParser(durationArgument)
        .conflicts("from"),
    )
    .option(
      "--at <duration>",
      "draw the logs at this offset in the recording; may be repeated",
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
