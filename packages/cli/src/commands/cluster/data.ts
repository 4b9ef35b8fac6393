import { resolve } from "node:path";

import { type DirectoryReport, examineDirectory } from "./examine-directory.ts";
import type { Printer } from "../../output/printer.ts";
import { ProgressLine } from "../../output/progress-line.ts";
import type { CommandLine } from "../../input/command-line.ts";
import type { CommandContext } from "../../input/context.ts";
import { exitCodeOf } from "../../shell/exit-codes.ts";
import { withHome } from "../../input/input-file.ts";

const EXAMPLES = `
Examples:
  quorate data inspect /var/lib/quorate
  quorate data verify /var/lib/quorate
  quorate data verify /var/lib/quorate -o json | jq .stateHash

Both only read the directory, also after a crash, and show no keys or values. They copy its
database to the temporary folder. verify needs about as much memory as the node.

Exit code 0: intact. 8: damaged. 3: not a data directory. 9: a node is using it.
`;

type Job = "inspect" | "verify";

const INTACT: Readonly<Record<Job, string>> = {
  inspect: "No damage found. quorate data verify also checks the snapshot's content.",
  verify: "✓ The directory is intact.",
};

async function examine(context: CommandContext, job: Job, named: string): Promise<number> {
  const directory = resolve(withHome(named));
  const progress = new ProgressLine(context.stderr, context.options.quiet);
  let doing = "reading the log";
  progress.show(() => doing);
  const report = await examineDirectory(job, directory, context.interrupts.claim(), (percent) => {
    doing = `loading the store: ${percent} %`;
  }).finally(() => progress.end());
  print(context.printer, job, directory, report);
  return exitCodeOf(report.verdict === "intact" ? "done" : "checkFailed");
}

function print(printer: Printer, job: Job, directory: string, report: DirectoryReport): void {
  const { verdict, problem, facts, advice } = report;
  const width = Math.max(...facts.map(({ label }) => label.length));
  for (const { label, text } of facts) printer.line(`${label.padEnd(width)}  ${text}`);
  printer.line("");
  printer.line(problem === null ? INTACT[job] : `✗ ${problem}`);
  for (const line of advice) printer.line(`  ${line}`);
  const fields = Object.fromEntries(facts.flatMap((fact) => Object.entries(fact.fields)));
  const kind = job === "verify" ? "DataVerification" : "DataInspection";
  printer.document(kind, { directory, verdict, problem, ...fields, advice });
}

export function addDataCommand({ program, act }: CommandLine): void {
  const data = program
    .command("data")
    .summary("examine the data directory of a stopped node")
    .description("Examines the data directory of a stopped node, without changing it.")
    .addHelpText("after", EXAMPLES)
    .action(() => act(() => data.outputHelp()));
  const add = (job: Job, summary: string): unknown =>
    data
      .command(job)
      .summary(summary)
      .argument("<directory>", "the node's data-dir")
      .addHelpText("after", EXAMPLES)
      .action((directory: string) => act((context) => examine(context, job, directory)));
  add("inspect", "show the node's identity, members, term and log");
  add("verify", "check every checksum, and rebuild the store in memory");
}
