/** Fuzzes every decoder for some minutes, or replays one input. */
import "@quorate/testkit/private-environment";
import "./terminal/closed-output.ts";
import type { Arguments } from "./fuzz/arguments.ts";
import { HELP, parseArguments } from "./fuzz/arguments.ts";
import { describeFinding, reportJson, reportText, summaryLine } from "./fuzz/report.ts";
import { FuzzRun, tryInput } from "./fuzz/fuzz-run.ts";
import { ProgressLine } from "./terminal/progress-line.ts";
import { INTERRUPTED, printHelp, runMain } from "./terminal/read-options.ts";

async function fuzz(options: Arguments): Promise<number> {
  const { seed, workers, targets, minutes, json } = options;
  const progress = new ProgressLine(json);
  const run = new FuzzRun({
    seed,
    workers,
    targets,
    onFinding: (finding) => {
      if (!json) progress.print(describeFinding(finding));
    },
  });
  let isInterrupted = false;
  process.once("SIGINT", () => {
    isInterrupted = true;
    void run.end();
  });
  if (!json) progress.print(`seed ${seed}`);
  progress.show(() => summaryLine(run, minutes * 60_000));
  try {
    await run.run(minutes * 60_000);
  } finally {
    progress.clear();
  }
  const context = { seed, workers, isInterrupted };
  const idle = isInterrupted ? [] : run.untestedTargets();
  const print = json ? reportJson : reportText;
  process.stdout.write(`${print(run, { ...context, idle })}\n`);
  if (isInterrupted) return INTERRUPTED;
  return run.findings.length === 0 && idle.length === 0 ? 0 : 1;
}

async function replay(target: string, input: Uint8Array): Promise<number> {
  const finding = await tryInput(target, input);
  const text = finding === null ? `${target}: no failure` : describeFinding(finding);
  process.stdout.write(`${text}\n`);
  return finding === null ? 0 : 1;
}

await runMain("npm run fuzz", async () => {
  const options = parseArguments(process.argv.slice(2));
  if (options.help) return printHelp(HELP);
  const [target = ""] = options.targets ?? [];
  return options.input === null ? await fuzz(options) : await replay(target, options.input);
});
