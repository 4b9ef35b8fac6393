/** Starts a handlers' process, although what the node itself was started from may be gone. */
import { type ChildProcess, spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { processLauncher } from "../messages/kept-file.ts";
import { keptPrograms } from "./kept-programs.ts";
import { leaveRemovedFolder } from "./working-folder.ts";

/** Such a program ignores its arguments, so it would start a copy of itself in place of a handlers' process. */
export function refuseSingleExecutable(): void {
  if (!process.getBuiltinModule("node:sea").isSea()) return;
  const message = "this program is a single executable, which cannot start Node.js for handlers";
  throw Object.assign(new Error(message), { code: "singleExecutable" });
}

/**
 * The ways to start Node.js, best first. An upgrade may have removed the one that runs the node. Linux
 * can still start that, unless its shared libraries are gone too.
 */
export function nodeExecutables(): string[] {
  const named = process.env["QUORATE_NODEJS"] ?? "";
  const successor = named === "" ? "node" : named;
  const installed = existsSync(process.execPath) ? process.execPath : successor;
  return process.platform === "linux" ? ["/proc/self/exe", installed] : [installed];
}

/** @param name Shows in the list of processes. */
export function spawnHandlers(
  executable: string,
  name: string,
  v8Flags: readonly string[],
): ChildProcess {
  const { NODE_OPTIONS: _, WATCH_REPORT_DEPENDENCIES: __, ...env } = process.env;
  const program = keptPrograms().handlerProcess;
  // SIGUSR1 would open a debugger to every user of this machine, until the process listens for it.
  const flags = [...v8Flags, "--disable-sigusr1", "--input-type=module"];
  leaveRemovedFolder();
  // The program comes from standard input. Its path is only for the list of processes.
  const child = spawn(executable, [...flags, "-", fileURLToPath(program.url), name], {
    argv0: process.execPath,
    env,
    // In a group of its own, which Ctrl-C does not reach.
    detached: true,
    stdio: ["pipe", "pipe", "pipe", "pipe", "pipe", "pipe"],
  });
  // A write fails only if the process has ended, which says more.
  if (child.pid !== undefined) {
    child.stdin.on("error", () => undefined).end(processLauncher(program));
  }
  return child;
}
