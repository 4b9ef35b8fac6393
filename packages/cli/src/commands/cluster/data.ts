import { join, resolve } from "node:path";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { fileURLToPath } from "node:url";

import type { Printer } from "../../output/printer.ts";
import { ProgressLine } from "../../output/progress-line.ts";
import type { CommandLine } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { exitCodeOf, type ExitReason } from "../../shell/exit-codes.ts";
import { expandTilde } from "../../input/input-file.ts";
import type { JsonValue } from "../../output/json.ts";
import { throwIfInterrupted } from "../../process/interrupts.ts";
import { CommandError } from "../../shell/errors.ts";

const EXAMPLES = `
Examples:
  quorate data inspect /var/lib/quorate
  quorate data verify /var/lib/quorate
  quorate data verify /var/lib/quorate -o json | jq .stateHash

Both only read the directory, also after a crash, and show no keys or values. They copy its
database to the temporary folder. verify needs about as much memory as the node.

Exit code 0: intact. 8: damaged. 3: not a data directory. 9: a node is using it.
`;

type Subcommand = "inspect" | "verify";

const INTACT_MESSAGES: Readonly<Record<Subcommand, string>> = {
  inspect: "No damage found. quorate data verify also checks the snapshot's content.",
  verify: "✓ The directory is intact.",
};

async function examineAndPrint(
  context: CommandContext,
  subcommand: Subcommand,
  path: string,
): Promise<number> {
  const directory = resolve(expandTilde(path));
  const progress = new ProgressLine(context.stderr, context.options.quiet);
  let activity = "reading the log";
  progress.show(() => activity);
  const report = await examineDirectory(
    subcommand,
    directory,
    context.interrupts.enableGracefulStop(),
    (percent) => {
      activity = `loading the store: ${percent} %`;
    },
  ).finally(() => progress.end());
  print(context.printer, subcommand, directory, report);
  return exitCodeOf(report.verdict === "intact" ? "done" : "checkFailed");
}

function print(
  printer: Printer,
  subcommand: Subcommand,
  directory: string,
  report: DirectoryReport,
): void {
  const { verdict, problem, facts, advice } = report;
  const width = Math.max(...facts.map(({ label }) => label.length));
  for (const { label, text } of facts) printer.line(`${label.padEnd(width)}  ${text}`);
  printer.line("");
  printer.line(problem === null ? INTACT_MESSAGES[subcommand] : `✗ ${problem}`);
  for (const line of advice) printer.line(`  ${line}`);
  const fields = Object.fromEntries(facts.flatMap((fact) => Object.entries(fact.fields)));
  const kind = subcommand === "verify" ? "DataVerification" : "DataInspection";
  printer.printJsonDocument(kind, { directory, verdict, problem, ...fields, advice });
}

export function addDataCommand({ program, runAction }: CommandLine): void {
  const data = program
    .command("data")
    .summary("examine the data directory of a stopped node")
    .description("Examines the data directory of a stopped node, without changing it.")
    .addHelpText("after", EXAMPLES)
    .helpCommand(false);
  const addSubcommand = (subcommand: Subcommand, summary: string): unknown =>
    data
      .command(subcommand)
      .summary(summary)
      .argument("<directory>", "the node's data-dir")
      .addHelpText("after", EXAMPLES)
      .action((directory: string) =>
        runAction((context) => examineAndPrint(context, subcommand, directory)),
      );
  addSubcommand("inspect", "show the node's identity, members, term and log");
  addSubcommand("verify", "check every checksum, and rebuild the store in memory");
}

/**
 * The JSON output of the child process that examines the directory. Must match
 * packages/node/src/inspection/directory-report.ts.
 */
interface DirectoryReport {
  readonly verdict: "intact" | "repairable" | "damaged";
  readonly problem: string | null;
  readonly facts: readonly {
    readonly label: string;
    readonly text: string;
    readonly fields: Readonly<Record<string, JsonValue>>;
  }[];
  readonly advice: readonly string[];
}

/**
 * Why the directory could not be examined. The error message comes in two parts: `subject` is the
 * start of the sentence, and `verb` is all the rest.
 */
type Refusal = Readonly<Record<"code" | "subject" | "verb" | "remedy", string>>;

const EXIT_REASONS: Readonly<Record<string, ExitReason>> = {
  notBootstrapped: "notFound",
  locked: "localConflict",
};

/**
 * Examines a data directory in a child process. The child runs the CLI's helper program, which
 * includes the node's storage code. The `imports` field of package.json maps `#lab` to that
 * program.
 */
async function examineDirectory(
  subcommand: Subcommand,
  directory: string,
  signal: AbortSignal,
  onPercent: (percent: number) => void,
): Promise<DirectoryReport> {
  const scratch = createPrivateTempFolder();
  try {
    const program = fileURLToPath(import.meta.resolve("#lab"));
    const child = spawn(process.execPath, [program, subcommand, directory, scratch], {
      stdio: ["ignore", "pipe", "pipe", "ipc"],
    });
    let [stdout, stderr] = ["", ""];
    child.stdout?.setEncoding("utf8").on("data", (chunk: string) => (stdout += chunk));
    child.stderr?.setEncoding("utf8").on("data", (chunk: string) => (stderr += chunk));
    child.on("message", (percent) => onPercent(Number(percent)));
    signal.addEventListener("abort", () => child.kill("SIGKILL"));
    await once(child, "close");
    signal.throwIfAborted();
    throwIfInterrupted(child.signalCode);
    if (child.exitCode !== 0) {
      const killedMessage = `the check was ended by ${child.signalCode}; it may have run out of memory`;
      const why = [child.signalCode === null ? stderr : killedMessage];
      throw new CommandError("failed", `${directory} could not be examined`, { why });
    }
    const result = JSON.parse(stdout) as { report: DirectoryReport } | { refusal: Refusal };
    if ("report" in result) return result.report;
    const { code, subject, verb, remedy } = result.refusal;
    throw new CommandError(EXIT_REASONS[code] ?? "failed", `${subject} ${verb}`, { try: [remedy] });
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

/**
 * Creates a temporary folder for a copy of the node's database. Only the owner can read the folder,
 * because the database contains stored values and password hashes.
 */
function createPrivateTempFolder(): string {
  try {
    return mkdtempSync(join(tmpdir(), "quorate-data-"));
  } catch (cause) {
    throw new CommandError("failed", `cannot copy the database to ${tmpdir()}`, {
      why: [cause instanceof Error ? cause.message : String(cause)],
      try: ["Set TMPDIR to a folder that you can write to"],
    });
  }
}
