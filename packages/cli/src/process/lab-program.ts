import { execFile, type ExecFileException } from "node:child_process";
import { fileURLToPath } from "node:url";

import { throwIfInterrupted } from "./interrupts.ts";
import { CommandError } from "../shell/errors.ts";

/** Runs a job that needs the core or storage of `@quorate/node` in a child process. */
export async function runLabProgram<Result>(
  job: "prepare" | "simulate" | "film" | "export-test",
  ...args: readonly string[]
): Promise<Result> {
  const program = fileURLToPath(import.meta.resolve("#lab"));
  // The bundle wraps `execFile` to load it late, so `promisify` would lose standard error.
  const [error, stdout, stderr] = await new Promise<[ExecFileException | null, string, string]>(
    (resolve) =>
      execFile(process.execPath, [program, job, ...args], (...result) => resolve(result)),
  );
  if (error === null) return JSON.parse(stdout) as Result;
  throwIfInterrupted(error.signal);
  throw new CommandError("failed", stderr === "" ? error.message : stderr);
}
