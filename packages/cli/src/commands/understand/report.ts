import { Option } from "commander";

import { type CommandLine, durationArgument } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { formatDuration } from "../../shell/durations.ts";
import { CommandError } from "../../shell/errors.ts";
import { openInput, toFsPath } from "../../input/input-file.ts";
import { withFileErrors } from "../../shell/file-failure.ts";
import { writePrivateFile } from "../../shell/private-file.ts";
import { RecordedEpisodes } from "../../playback/recorded-episodes.ts";
import { readRecording } from "../../recording/recording-file.ts";
import { type RunSummary, summarize } from "../../recording/run-summary.ts";
import { checkOutputPaths, recordTo, withTemporaryRecordingPath } from "./recording-run.ts";
import { CLUSTER_SUBJECT } from "../../dash-state/event-feed.ts";
import type { ClusterMoment } from "../../dash-state/moments.ts";
import { selectView } from "../../dash-state/select.ts";
import { escapeMarkup, renderSvg } from "../../dash/picture/svg.ts";
import { logPanel } from "../../dash/widgets/log-panel.ts";
import { nodeTable } from "../../dash/widgets/node-table.ts";
import { createPaint } from "../../dash/text/paint.ts";
import type { Episode } from "../../playback/episode.ts";
import { sequenceSection } from "../../recording/sequence-section.ts";
import { lineChart, TIMELINE_COLOURS, timelineChart } from "../../recording/report-charts.ts";

const EXAMPLES = `
Examples:
  quorate report run.html --from run.jsonl
  quorate report run.html --from run.jsonl --at 12s --at 40s
  quorate report now.html --for 30s            records the running cluster first
`;

const LOG_COLUMNS = 112;

const STYLE = `body{font:15px/1.45 system-ui,sans-serif;max-width:972px;margin:24px auto;padding:0 16px;color:#1d232b;background:#fff}
h1{font-size:24px;margin:0;overflow-wrap:anywhere}h2{font-size:17px;margin:22px 0 4px}p{margin:4px 0;color:#4d5866}
svg{max-width:100%;height:auto}.chart{font-size:12px}table{border-collapse:collapse}
td{padding:2px 16px 2px 0;border-top:1px solid #e3e7ec;vertical-align:top}td:not(:last-child){white-space:nowrap}summary{cursor:pointer;margin:20px 0 4px}`;

interface ReportFlags {
  readonly from?: string;
  readonly for: number;
  readonly at?: readonly number[];
}

async function writeReport(
  context: CommandContext,
  file: string,
  flags: ReportFlags,
  temporaryRecordingPath: string,
): Promise<void> {
  // Require the .html extension, so that a recording passed by mistake as the output file is not
  // overwritten.
  if (!/\.html?$/iu.test(file)) {
    throw new CommandError(
      "usage",
      `${file} is not a valid name for the report: it must end in .html`,
      {
        try: ["quorate report run.html --from run.jsonl"],
      },
    );
  }
  checkOutputPaths([file], true, flags.from);
  const recordingPath = flags.from ?? temporaryRecordingPath;
  if (flags.from === undefined) await recordTo(context, recordingPath, flags.for);
  context.printer.progress("reading the recording");
  /**
   * Collects the recording's episodes. An episode is the sequence of steps of one election or one
   * write.
   */
  const recordedEpisodes = new RecordedEpisodes();
  const recording = readRecording(
    await openInput(context, recordingPath),
    recordingPath,
    recordedEpisodes,
  );
  const run = await summarize(recording, flags.at ?? []);
  /** A write to draw as an example, or a string that explains why there is none. */
  const writeEpisode = await recordedEpisodes.find("write", Infinity);
  const episodes = [
    ...recordedEpisodes.elections,
    ...(typeof writeEpisode === "string" ? [] : [writeEpisode]),
  ];
  withFileErrors(file, "written", () =>
    writePrivateFile(toFsPath(file), reportPage(run, episodes)),
  );
  const durationMs = Math.round(run.finalState.atMs - run.finalState.startMs);
  context.printer.line(
    `✓ Wrote ${file}, covering ${formatDuration(durationMs)}. Elections: ${run.elections.length}.`,
  );
  context.printer.printJsonDocument("ReportResult", {
    file,
    durationMs,
    elections: run.elections.length,
  });
}

export function addReportCommand({ program, runAction }: CommandLine): void {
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
      (text: string, earlierOffsets: readonly number[] | undefined) => [
        ...(earlierOffsets ?? []),
        durationArgument(text),
      ],
    )
    .addHelpText("after", EXAMPLES)
    .action((file: string, flags: ReportFlags) =>
      runAction((context) =>
        withTemporaryRecordingPath(context, (scratchPath) =>
          writeReport(context, file, flags, scratchPath),
        ),
      ),
    );
}

/**
 * Renders the report as a self-contained HTML page without scripts. All text from nodes and users
 * is escaped.
 * @param episodes the elections and writes to draw as message sequence diagrams.
 */
export function reportPage(run: RunSummary, episodes: readonly Episode[]): string {
  const { clusterName, startMs, atMs, cluster } = run.finalState;
  const title = escapeMarkup(`Quorate: ${clusterName}`);
  const events = cluster.feed
    .filter((line) => line.committedRange === null && line.atMs >= startMs)
    .map((line) => ({ ...line, id: line.subject ?? CLUSTER_SUBJECT }));
  return `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<title>${title}</title><style>${STYLE}</style></head><body>
<h1>${title}</h1>
<p>${formatDuration(atMs - startMs)}, starting ${new Date(startMs).toUTCString()}. At the end, ${cluster.report.upVoterCount} of ${cluster.report.voterCount} voters were reachable.</p>
<h2>Faults and roles over time</h2>
${legend(TIMELINE_COLOURS)}${timelineChart(run)}
<h2>Commit latency in ms</h2>
${legend({ "median of the leader's last 1,000 writes": "#0072b2", "99th percentile": "#d55e00" })}${lineChart(run, { p50Ms: "#0072b2", p99Ms: "#d55e00" })}
<h2>Writes per second</h2>
${lineChart(run, { writesPerSecond: "#009e73" })}
${faultSection(run)}
<h2>Elections: ${run.elections.length}</h2>
${eventTable(run.elections, startMs)}
${sequenceSection(episodes, startMs)}
${run.statesToDraw.map((moment) => logsAtTimeSection(moment, startMs)).join("")}
<details><summary>The last ${events.length} events</summary>${eventTable(events, startMs)}</details>
</body></html>
`;
}

function legend(colours: Readonly<Record<string, string>>): string {
  return `<p>${Object.entries(colours)
    .map(([name, colour]) => `<span style="color:${colour}">■</span> ${name}`)
    .join(" &nbsp; ")}</p>`;
}

function faultSection({ faults, finalState }: RunSummary): string {
  if (faults.length === 0) return "";
  const rows = faults.map(({ fromMs, toMs, tooltip }) => {
    const durationText =
      toMs === finalState.atMs ? "until the end" : `for ${formatDuration(toMs - fromMs)}`;
    return `<tr><td>${formatDuration(fromMs - finalState.startMs)}</td><td>${durationText}</td><td>${escapeMarkup(tooltip)}</td></tr>`;
  });
  return `<h2>Faults: ${faults.length}</h2><table>${rows.join("\n")}</table>`;
}

function eventTable(
  events: readonly Omit<RunSummary["elections"][number], "term">[],
  startMs: number,
): string {
  const rows = events.map(
    ({ atMs, id, text }) =>
      `<tr><td>${formatDuration(atMs - startMs)}</td><td>${escapeMarkup(`${id} ${text}`)}</td></tr>`,
  );
  return `<table>${rows.join("\n")}</table>`;
}

function logsAtTimeSection({ cluster, atMs }: ClusterMoment, startMs: number): string {
  const view = selectView(cluster, atMs);
  const paint = createPaint("256");
  const title = `The logs after ${formatDuration(atMs - startMs)}`;
  const lines = [
    ...nodeTable(
      view,
      { rows: view.rows, selectedId: null },
      { columns: LOG_COLUMNS, logShare: 0 },
      paint,
    ).lines,
    ...logPanel(view, { rows: view.rows, selectedId: null }, LOG_COLUMNS, paint),
  ];
  return `<h2>${title}</h2><p>${escapeMarkup(view.report.reasons.join("; "))}</p>${renderSvg(lines, LOG_COLUMNS, title)}`;
}
