import { formatBytes } from "@quorate/wire/text";
import { type CommandLine, durationArgument } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { formatDuration } from "../../shell/durations.ts";
import { CommandError } from "../../shell/errors.ts";
import { runLabProgram } from "../../process/lab-program.ts";
import type { JsonValue } from "../../output/json.ts";
import { quoteForShell } from "../../shell/shell-word.ts";
import { checkOutputPaths, recordTo, withTemporaryRecordingPath } from "./recording-run.ts";

const EXAMPLES = `
Examples:
  quorate record -o run.jsonl               until Ctrl-C
  quorate record -o run.jsonl --for 1m
  quorate record --as-test                  save the nodes' recent traces as incident.test.mjs
  quorate record --from run.jsonl --as-test split.test.mjs

A recording holds no keys or values. Watch it with: quorate dash --replay run.jsonl
`;

interface RecordFlags {
  readonly file?: string;
  readonly for?: number;
  readonly asTest?: string | true;
  readonly from?: string;
  readonly force: boolean;
}

/**
 * How long to record when the user asks only for a test (`--as-test` without an output file). Each
 * node already keeps a trace: a record of its Raft core's recent inputs and outputs. So the
 * recording need only last long enough to fetch every node's trace.
 */
const TEST_EXPORT_RECORDING_MS = 1000;

interface ReplayResult {
  /** How many recorded inputs were replayed through the Raft core. */
  readonly inputs: number;
  /** The invariant violation that the replay found, or null. */
  readonly broken: string | null;
  /** How the replayed outputs differ from the recorded ones, or null if they match. */
  readonly differs: string | null;
}

function tracePathOf(testPath: string): string {
  return `${testPath.replace(/(?:\.test)?\.m?[jt]s$/u, "")}.trace.gz`;
}

/**
 * Writes a test file that replays the recording's traces through the Raft core. The traces are
 * saved next to the test.
 */
async function exportTest(
  { printer }: CommandContext,
  recordingPath: string,
  file: string,
): Promise<JsonValue> {
  const trace = tracePathOf(file);
  printer.progress("replaying the traces");
  const result = await runLabProgram<ReplayResult>("export-test", recordingPath, file, trace);
  printer.line(
    `✓ Wrote ${file} and ${trace}: ${result.inputs} inputs.   Run: node --test ${quoteForShell(file)}`,
  );
  if (result.broken !== null) {
    printer.line(`! The test fails until this is fixed: ${result.broken}`);
  } else if (result.differs === null) {
    printer.line("The core replays them with the same outputs, and violates no invariant.");
    printer.line(
      "The test passes now. It fails if the core's outputs change, even by a fix for a slow or stuck election.",
    );
  } else {
    printer.line(
      `! This core behaves differently from the recorded one, so the test checks only the invariants: ${result.differs}`,
    );
  }
  return { file, trace, ...result };
}

async function recordLive(
  context: CommandContext,
  path: string,
  { file, for: durationMs }: RecordFlags,
): Promise<JsonValue> {
  const { printer } = context;
  const stats = await recordTo(
    context,
    path,
    durationMs ?? (file === undefined ? TEST_EXPORT_RECORDING_MS : null),
  );
  if (stats.gaps > 0) {
    printer.note(
      `The traces have ${stats.gaps} gaps: the recorder could not keep up with the nodes.`,
    );
  }
  if (file === undefined) return null;
  const replayCommand = `${printer.hints.rewrite("quorate dash --replay")} ${quoteForShell(file)}`;
  printer.line(
    `✓ Recorded ${formatDuration(stats.tookMs)} with ${stats.events} events (${formatBytes(stats.bytes, "decimal")}).   Watch: ${replayCommand}`,
  );
  return { file, ...stats };
}

function checkFlags({ file, from, asTest, for: durationMs }: RecordFlags): void {
  if (file === undefined && asTest === undefined) {
    throw new CommandError("usage", "record needs an output file or --as-test", {
      try: ["quorate record -o run.jsonl", "quorate record --as-test"],
    });
  }
  if (from !== undefined && (file ?? durationMs) !== undefined) {
    throw new CommandError(
      "usage",
      "--from works only with --as-test, not with -o, --file or --for",
    );
  }
}

async function record(
  context: CommandContext,
  flags: RecordFlags,
  temporaryPath: string,
): Promise<void> {
  checkFlags(flags);
  const { file, from, asTest, force } = flags;
  const testPath = asTest === true ? "incident.test.mjs" : asTest;
  const testFiles = testPath === undefined ? [] : [testPath, tracePathOf(testPath)];
  checkOutputPaths(file === undefined ? testFiles : [file, ...testFiles], force, from);
  const path = from ?? file ?? temporaryPath;
  const recording = from === undefined ? await recordLive(context, path, flags) : null;
  const test = testPath === undefined ? null : await exportTest(context, path, testPath);
  context.printer.printJsonDocument("RecordResult", { recording, test });
}

export function addRecordCommand({ program, runAction }: CommandLine): void {
  program
    .command("record")
    .summary("record a cluster, for replay or as a test")
    .description("Saves the states, events and traces of the nodes that it reaches directly.")
    .option("--file <file>", "output file; same as -o FILE")
    .option("--for <duration>", "stop after this long (default: at Ctrl-C)", durationArgument)
    .option("--as-test [file]", "write a test that replays the recorded Raft events")
    .option("--from <file>", "build the test from this recording instead of the live cluster")
    .option("--force", "overwrite existing files", false)
    .addHelpText("after", EXAMPLES)
    .action((flags: RecordFlags) =>
      runAction((context) =>
        withTemporaryRecordingPath(context, (scratchPath) => record(context, flags, scratchPath)),
      ),
    );
}
