/** Injects every fault that this machine allows into a real cluster, and checks its replies. */
import "@quorate/testkit/private-environment";
import "./terminal/closed-output.ts";
import { rmSync } from "node:fs";
import { FAULTS } from "./chaos/fault-kinds.ts";
import {
  findIsolation,
  isIsolated,
  disconnectFromParent,
  onParentStop,
  runIsolated,
} from "./chaos/isolation.ts";
import type { ChaosOptions } from "./chaos/options.ts";
import { HELP, readOptions } from "./chaos/options.ts";
import { formatReport, toJsonReport } from "./chaos/report.ts";
import { keepRunDirectory, makeRunDirectory, sweepLeftovers } from "./chaos/run-directory.ts";
import { runChaos } from "./chaos/run.ts";
import { findProblems } from "./chaos/verdict.ts";
import { ProgressLine } from "./terminal/progress-line.ts";
import { INTERRUPTED, printHelp, runMain } from "./terminal/read-options.ts";

/** Passes the run's directory to the process inside the namespaces. */
const DIRECTORY_VARIABLE = "QUORATE_CHAOS_DIRECTORY";

async function main(): Promise<number> {
  const options = readOptions(process.argv.slice(2));
  if (options === null) return printHelp(HELP);
  const inheritedDirectory = process.env[DIRECTORY_VARIABLE];
  if (isIsolated() && inheritedDirectory !== undefined) {
    return await runInProcess(options, inheritedDirectory, "");
  }
  for (const what of sweepLeftovers()) process.stderr.write(`removed a leftover: ${what}\n`);
  const directory = makeRunDirectory(options.keep ?? undefined);
  const { found, why } = await findIsolation();
  if (found === null) {
    return await cleanUpAfter(directory, options, runInProcess(options, directory, why));
  }
  process.env[DIRECTORY_VARIABLE] = directory;
  const run = runIsolated(found, import.meta.filename);
  // Ctrl-C also reaches the inner process, so wait for it to exit.
  process.on("SIGINT", run.stop);
  process.on("SIGTERM", run.stop);
  onParentStop(run.stop);
  return await cleanUpAfter(directory, options, run.exitCode);
}

/** Deletes the directory of a successful run, unless it is to be kept. Keeps that of any other. */
async function cleanUpAfter(
  directory: string,
  { keep }: ChaosOptions,
  running: Promise<number>,
): Promise<number> {
  let shouldDelete = false;
  try {
    const code = await running;
    shouldDelete = code === 0 && keep === null;
    return code;
  } finally {
    if (shouldDelete) {
      rmSync(directory, { recursive: true, force: true });
    } else {
      keepRunDirectory(directory);
      const kept = "histories, logs, data and the fault log are kept in";
      process.stderr.write(`${kept} ${directory}\n`);
    }
  }
}

async function runInProcess(
  options: ChaosOptions,
  directory: string,
  whyNotIsolated: string,
): Promise<number> {
  const stopping = new AbortController();
  const stop = (): void => {
    if (!stopping.signal.aborted) process.stderr.write("\nhealing the faults, then stopping\n");
    stopping.abort();
  };
  process.on("SIGINT", stop);
  process.on("SIGTERM", stop);
  onParentStop(stop);
  const line = new ProgressLine(options.json);
  const evidence = await runChaos({
    options,
    faults: FAULTS,
    directory,
    whyNotIsolated,
    stopping: stopping.signal,
    onLoad: (describe) => line.show(describe),
  });
  line.clear();
  const text = options.json ? JSON.stringify(toJsonReport(evidence)) : formatReport(evidence);
  process.stdout.write(`${text}\n`);
  if (stopping.signal.aborted) return INTERRUPTED;
  return findProblems(evidence).length === 0 ? 0 : 1;
}

await runMain("npm run chaos", main);
disconnectFromParent();
