import { formatBytes } from "@quorate/wire/text";
import { type CommandLine, durationArgument } from "../../shell/command-line.ts";
import type { CommandContext } from "../../shell/context.ts";
import { formatDuration } from "../../shell/durations.ts";
import { CommandError } from "../../shell/errors.ts";
import { runLabProgram } from "../../lab/lab-program.ts";
import type { JsonValue } from "../../output/json.ts";
import { quoteForShell } from "../../cluster/way-in.ts";
import { checkOutputs, recordTo, withScratchFile } from "./recording-run.ts";

const EXAMPLES = `
Examples:
  quorate record -o run.jsonl               until Ctrl-C
  quorate record -o run.jsonl --for 1m
  quorate record --as-test                  what the nodes remember, as incident.test.mjs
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

/** Long enough to hear of every node. Its trace reaches back by itself. */
const GLANCE_MS = 1000;

interface Verdict {
  readonly inputs: number;
  readonly broken: string | null;
  readonly differs: string | null;
}

function tracePathOf(testPath: string): string {
  return `${testPath.replace(/(?:\.test)?\.m?[jt]s$/u, "")}.trace.gz`;
}

async function exportTest(
  { printer }: CommandContext,
  recording: string,
  file: string,
): Promise<JsonValue> {
  const trace = tracePathOf(file);
  printer.progress("replaying the traces");
  const verdict = await runLabProgram<Verdict>("export-test", recording, file, trace);
  printer.line(
    `✓ Wrote ${file} and ${trace}: ${verdict.inputs} inputs.   Run: node --test ${quoteForShell(file)}`,
  );
  if (verdict.broken !== null) printer.line(`! It fails until this is mended: ${verdict.broken}`);
  else if (verdict.differs === null) {
    printer.line("The core replays them to the same outputs, and breaks no rule.");
    printer.line(
      "So the test passes now, and fails for a core that answers otherwise: also for one that mends a slow or stuck election.",
    );
  } else {
    printer.line(
      `! This core is not the recorded one, so the test only demands that it breaks no rule: ${verdict.differs}`,
    );
  }
  return { file, trace, ...verdict };
}

async function recordLive(
  context: CommandContext,
  path: string,
  { file, for: forMs }: RecordFlags,
): Promise<JsonValue> {
  const { printer } = context;
  const made = await recordTo(context, path, forMs ?? (file === undefined ? GLANCE_MS : null));
  if (made.gaps > 0) {
    printer.note(`The traces have ${made.gaps} gaps: nodes were faster than this command.`);
  }
  if (file === undefined) return null;
  const watch = `${printer.hints.in("quorate dash --replay")} ${quoteForShell(file)}`;
  printer.line(
    `✓ Recorded ${formatDuration(made.tookMs)} with ${made.events} events (${formatBytes(made.bytes, "decimal")}).   Watch: ${watch}`,
  );
  return { file, ...made };
}

function checkFlags({ file, from, asTest, for: forMs }: RecordFlags): void {
  if (file === undefined && asTest === undefined) {
    throw new CommandError("usage", "record: where to?", {
      try: ["quorate record -o run.jsonl", "quorate record --as-test"],
    });
  }
  if (from !== undefined && (file ?? forMs) !== undefined) {
    throw new CommandError("usage", "--from records nothing: it goes with --as-test alone");
  }
}

async function record(context: CommandContext, flags: RecordFlags, scratch: string): Promise<void> {
  checkFlags(flags);
  const { file, from, asTest, force } = flags;
  const testPath = asTest === true ? "incident.test.mjs" : asTest;
  const testFiles = testPath === undefined ? [] : [testPath, tracePathOf(testPath)];
  checkOutputs(file === undefined ? testFiles : [file, ...testFiles], force, from);
  const path = from ?? file ?? scratch;
  const recording = from === undefined ? await recordLive(context, path, flags) : null;
  const test = testPath === undefined ? null : await exportTest(context, path, testPath);
  context.printer.document("RecordResult", { recording, test });
}

export function addRecordCommand({ program, act }: CommandLine): void {
  program
    .command("record")
    .summary("save what happens, to replay it or make it a test")
    .description("Saves the states, events and traces of all nodes.")
    .option("--file <file>", "where to; -o FILE says the same")
    .option("--for <duration>", "end after this long (default: at Ctrl-C)", durationArgument)
    .option("--as-test [file]", "write a test that replays the traces in the core")
    .option("--from <file>", "make the test of this recording, not of the running cluster")
    .option("--force", "replace files that are there", false)
    .addHelpText("after", EXAMPLES)
    .action((flags: RecordFlags) =>
      act((context) => withScratchFile(context, (scratch) => record(context, flags, scratch))),
    );
}
