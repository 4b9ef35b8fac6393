import { execFile, type ExecFileException } from "node:child_process";
import { tmpdir } from "node:os";

import { throwIfInterrupted } from "../../process/interrupts.ts";
import { CommandError } from "../../shell/errors.ts";
import { daemonEnvironment, daemonProgram } from "./node-process.ts";

const TIMEOUT_MS = 60_000;
/** The daemon requires these settings. A check opens neither the directory nor the port. */
const PLACEHOLDERS = [
  "--name=n1",
  "--data-dir=n1",
  "--cluster-id=check",
  "--initial-cluster=n1=127.0.0.1:1",
];

/**
 * Has a daemon check the module of `--app`, before any node is stopped or any data is touched.
 *
 * @throws CommandError `usage`, with `remedies` after the daemon's own.
 */
export async function checkApp(app: string | undefined, remedies: string[] = []): Promise<void> {
  if (app === undefined) return;
  const args = [...daemonProgram(), "--check-config", ...PLACEHOLDERS, `--app=${app}`];
  // The nodes do not run in the user's directory either.
  const options = { cwd: tmpdir(), env: daemonEnvironment(), timeout: TIMEOUT_MS };
  const [error, , stderr] = await new Promise<[ExecFileException | null, string, string]>(
    (resolve) => execFile(process.execPath, args, options, (...ended) => resolve(ended)),
  );
  if (error === null) return;
  if (error.killed === false) throwIfInterrupted(error.signal);
  const [, problem = `${app} could not be checked`, remedy = "run it with node"] =
    /^ {2}app: (.*)\n {4}try: (.*)$/mu.exec(stderr) ?? [];
  throw new CommandError("usage", problem, {
    why: ["nothing was started, stopped or deleted"],
    try: [remedy, ...remedies],
  });
}
