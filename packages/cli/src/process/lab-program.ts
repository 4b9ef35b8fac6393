import { execFile, type ExecFileException } from "node:child_process";
import { fileURLToPath } from "node:url";

import { throwIfInterrupted } from "./interrupts.ts";
import { CommandError } from "../shell/errors.ts";

/**
 * Runs a job in a child process. Used for jobs that need the Raft core or the storage of
 * `@quorate/node`.
 */
export async function runLabProgram<Result>(
  job: "prepare" | "simulate" | "film" | "export-test",
  ...args: readonly string[]
): Promise<Result> {
  const program = fileURLToPath(import.meta.resolve("#cli-jobs"));
  // Do not use `promisify`: the bundle replaces `execFile` with a lazy-loading wrapper, and
  // promisifying that wrapper would lose stderr.
  const [error, stdout, stderr] = await new Promise<[ExecFileException | null, string, string]>(
    (resolve) =>
      execFile(process.execPath, [program, job, ...args], (...result) => resolve(result)),
  );
  if (error === null) return JSON.parse(stdout) as Result;
  throwIfInterrupted(error.signal);
  throw new CommandError("failed", stderr === "" ? error.message : stderr);
}
