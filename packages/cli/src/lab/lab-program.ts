import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";

import { CommandError } from "../shell/errors.ts";

/** Runs a job that needs the core or storage of `@quorate/node` in a child process. */
export function runLabProgram<Result>(
  job: "prepare" | "simulate" | "export-test",
  ...args: readonly string[]
): Promise<Result> {
  const program = fileURLToPath(import.meta.resolve("#lab"));
  return new Promise((resolve, reject) => {
    execFile(process.execPath, [program, job, ...args], (error, stdout, stderr) => {
      if (error === null) resolve(JSON.parse(stdout) as Result);
      else reject(new CommandError("failed", stderr === "" ? error.message : stderr));
    });
  });
}
