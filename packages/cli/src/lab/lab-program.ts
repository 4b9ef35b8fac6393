import { execFile, type ExecFileException } from "node:child_process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

import { throwIfInterrupted } from "../process/interrupts.ts";
import { CommandError } from "../shell/errors.ts";

/** Runs a job that needs the core or storage of `@quorate/node` in a child process. */
export async function runLabProgram<Result>(
  job: "prepare" | "simulate" | "export-test",
  ...args: readonly string[]
): Promise<Result> {
  const program = fileURLToPath(import.meta.resolve("#lab"));
  try {
    const { stdout } = await promisify(execFile)(process.execPath, [program, job, ...args]);
    return JSON.parse(stdout) as Result;
  } catch (error) {
    const { signal, stderr = "", message } = error as ExecFileException;
    throwIfInterrupted(signal);
    throw new CommandError("failed", stderr === "" ? message : String(stderr));
  }
}
