import { type ChildProcess, spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import type { MemoryLimits, ProcessSettings } from "../messages/process-messages.ts";

/** Options that decide how a module loads, with and without a value. Others, such as `--eval`, are the host's own. */
const WITH_VALUE =
  /^(?:-[rC]|--(?:import|require|conditions|(?:experimental-)?loader|experimental-package-map|disable-warning))(?:=|$)/u;
const WITHOUT_VALUE =
  /^--(?:preserve-symlinks|enable-source-maps|no-warnings|no-deprecation|experimental-(?:addon-modules|import-meta-resolve|import-text|stream-iter|vm-modules))$/u;

/** What the handlers' thread needs to load the module as this process does. */
export function loaderSettings(): Omit<ProcessSettings, "module" | keyof MemoryLimits> {
  const execArgv = process.execArgv.flatMap((option, at, all) => {
    if (!WITH_VALUE.test(option)) return WITHOUT_VALUE.test(option) ? option : [];
    return option.includes("=") ? option : all.slice(at, at + 2);
  });
  return {
    threadUrl: import.meta.resolve("#handler-thread"),
    argv: process.argv.slice(1),
    execArgv,
    nodeOptions: process.env["NODE_OPTIONS"],
  };
}

/** Whether imports keep the path of a symbolic link, instead of following it. */
export function preservesSymlinks(): boolean {
  const { execArgv, nodeOptions = "" } = loaderSettings();
  const options = [...execArgv, ...nodeOptions.split(" ")];
  return options.includes("--preserve-symlinks") || process.env["NODE_PRESERVE_SYMLINKS"] === "1";
}

/** @param name Shows in the list of processes. */
export function spawnHandlers(name: string, v8Flags: readonly string[]): ChildProcess {
  const { NODE_OPTIONS: _, WATCH_REPORT_DEPENDENCIES: __, ...env } = process.env;
  const program = fileURLToPath(import.meta.resolve("#handler-process"));
  return spawn(process.execPath, [...v8Flags, program, name], {
    env,
    // In a group of its own, which Ctrl-C does not reach.
    detached: true,
    stdio: ["ignore", "pipe", "pipe", "pipe", "pipe", "pipe"],
  });
}
