import { execFile, spawnSync } from "node:child_process";
import { once } from "node:events";

import type { CommandContext, Target } from "../../shell/context.ts";
import type { StatusMessage } from "../../dash/ui-state.ts";

/** Runs a command for a key, as if it were typed: with its checks, its locks and its words. */
export function runForKey(
  { script, environment, options }: CommandContext,
  { cluster, endpoints }: Target,
  words: readonly string[],
): Promise<StatusMessage> {
  const where = cluster === null ? ["--endpoints", endpoints.join(",")] : ["--name", cluster.name];
  const args = [
    ...process.execArgv,
    script,
    ...where,
    "-o",
    "simple",
    "--timeout",
    `${options.timeoutMs}ms`,
    ...words,
  ];
  return new Promise((resolve) => {
    execFile(process.execPath, args, { env: environment }, (error, stdout, stderr) => {
      const said = error === null ? stdout : stderr === "" ? error.message : stderr;
      const text = said
        .replaceAll(/^(?:✓|error:) |Undo: .*/gmu, "")
        .replaceAll(/\s+/gu, " ")
        .trim();
      resolve({ severity: error === null ? "good" : "bad", text });
    });
  });
}

/** Gives the terminal to the tour, and waits until its end was read. */
export async function takeTour({
  script,
  environment,
  options,
  stdin,
  printer,
}: CommandContext): Promise<void> {
  // Ctrl-C ends the tour, and not the dashboard behind it.
  const interrupted = new AbortController();
  const onInterrupt = (): void => interrupted.abort();
  process.on("SIGINT", onInterrupt);
  const args = [...process.execArgv, script, "tour", ...(options.color ? [] : ["--no-color"])];
  spawnSync(process.execPath, args, { env: environment, stdio: "inherit" });
  printer.line("Enter goes back to your own cluster.");
  process.stdin.ref();
  // Read as Ink reads: a terminal that was paused would give the next screen no keys.
  await once(stdin, "readable", { signal: interrupted.signal }).catch(() => undefined);
  stdin.read();
  process.off("SIGINT", onInterrupt);
}
