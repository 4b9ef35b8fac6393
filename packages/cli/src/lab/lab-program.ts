import { execFile } from "node:child_process";
import { fileURLToPath } from "node:url";

import { CommandError } from "../shell/errors.ts";

/** Has `@quorate/node` do a job that needs its core or its storage, in a process of its own. */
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
