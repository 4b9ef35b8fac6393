import { execFile, spawnSync } from "node:child_process";
import { once } from "node:events";

import type { Target } from "../../cluster/target.ts";
import type { CommandContext } from "../../input/context.ts";
import type { StatusMessage } from "../../dash/controls/ui-state.ts";
import { accessFlags } from "../global-options.ts";

/**
 * Runs the command bound to a dashboard key as a child process, so that it has the same checks,
 * locks and messages as when typed.
 */
export function runForKey(
  { script, environment, options, password }: CommandContext,
  { cluster, endpoints }: Target,
  words: readonly string[],
): Promise<StatusMessage> {
  const where = cluster === null ? ["--endpoints", endpoints.join(",")] : ["--name", cluster.name];
  const args = [
    ...process.execArgv,
    script,
    ...where,
    ...accessFlags(options),
    "-o",
    "simple",
    "--timeout",
    `${options.timeoutMs}ms`,
    ...words,
  ];
  const env = password === null ? environment : { ...environment, QUORATE_PASSWORD: password() };
  return new Promise((resolve) => {
    execFile(process.execPath, args, { env }, (error, stdout, stderr) => {
      const output = error === null ? stdout : stderr === "" ? error.message : stderr;
      const text = output
        .replaceAll(/^(?:✓|error:) |Undo: .*/gmu, "")
        .replaceAll(/\s+/gu, " ")
        .trim();
      resolve({ severity: error === null ? "good" : "bad", text });
    });
  });
}

/** Hands the terminal to the tour, then waits for Enter so that the user can read its ending. */
export async function takeTour({
  script,
  environment,
  options,
  stdin,
  printer,
}: CommandContext): Promise<void> {
  // Ctrl-C must stop the tour, not the dashboard.
  const interrupted = new AbortController();
  const onInterrupt = (): void => interrupted.abort();
  process.on("SIGINT", onInterrupt);
  const args = [...process.execArgv, script, "tour", ...(options.color ? [] : ["--no-color"])];
  spawnSync(process.execPath, args, { env: environment, stdio: "inherit" });
  printer.line("Press Enter to return to your cluster.");
  process.stdin.ref();
  // Use "readable", as Ink does: a paused stdin would deliver no keys to the next screen.
  await once(stdin, "readable", { signal: interrupted.signal }).catch(() => undefined);
  stdin.read();
  process.off("SIGINT", onInterrupt);
}
