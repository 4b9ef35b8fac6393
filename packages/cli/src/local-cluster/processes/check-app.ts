import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import { throwIfInterrupted } from "../../process/interrupts.ts";
import { CommandError } from "../../shell/errors.ts";
import { withFileErrors } from "../../shell/file-failure.ts";
import { daemonEnvironment } from "./node-process.ts";
import type { LocalNodeReport } from "./node-report.ts";

const TIMEOUT_MS = 60_000;
/**
 * Node.js flags that keep the application module from writing files. `node:sqlite` is disabled
 * because it would bypass the permission model.
 */
const READ_ONLY_FLAGS = ["--permission", "--allow-fs-read=*", "--no-experimental-sqlite"];

/**
 * How thoroughly an application module is checked.
 * - `link`: checks only the syntax and the imports.
 * - `run`: also creates the application, under the node name n1.
 * - `{ runAs }`: like `run`, but under the unused node name `runAs`. This protects a running node's
 * files, because a module may derive its file names from the node name. `runAs` is the name of a
 * node about to be added, or else a placeholder such as n0.
 */
type CheckDepth = "link" | "run" | { readonly runAs: string; readonly isPlaceholderName: boolean };

interface ModuleProblem {
  readonly problem: string;
  readonly remedy: string;
  /** The error with its stack and causes, or else the exit code and the start of stderr. */
  readonly details: string;
}

/**
 * Chooses the most thorough check of an application module that is still safe for the running
 * nodes. Running the module creates an extra instance of the application. If the local cluster has
 * several nodes, the module already copes with several instances on this machine, so one more is
 * harmless. With a single node, an extra instance might reset a file that the node is using.
 * @param newId The name of the node that the command will create, if any. No files are in use under
 * that name.
 */
export function safeAppCheckDepth(nodes: readonly LocalNodeReport[], newId?: string): CheckDepth {
  if (nodes.every(({ state }) => state === "down")) return "run";
  if (nodes.length === 1) return "link";
  if (newId !== undefined) return { runAs: newId, isPlaceholderName: false };
  const ids = new Set(nodes.map(({ id }) => id));
  let runAs = "n0";
  while (ids.has(runAs)) runAs += "0";
  return { runAs, isPlaceholderName: true };
}

/**
 * Checks the module of `--app` in a process of its own.
 * @throws CommandError `usage` if the check fails. The error suggests a fix for the module first,
 * and then lists `extraRemedies`.
 */
export async function checkApp(
  modulePath: string | undefined,
  depth: CheckDepth,
  extraRemedies: string[] = [],
  why = "nothing was started, stopped or deleted",
): Promise<void> {
  const moduleProblem =
    modulePath === undefined ? null : await findModuleProblem(modulePath, depth);
  if (moduleProblem === null) return;
  throw new CommandError("usage", moduleProblem.problem, {
    why: [why],
    try: [moduleProblem.remedy, ...extraRemedies],
  });
}

async function findModuleProblem(
  modulePath: string,
  depth: CheckDepth,
): Promise<ModuleProblem | null> {
  if (typeof depth === "string") return await loadModuleInChild(modulePath, depth, "n1");
  const firstProblem = await loadModuleInChild(modulePath, "run", depth.runAs);
  if (firstProblem === null || !depth.isPlaceholderName) return firstProblem;
  // The module may have failed only because of the placeholder name. Retry as n1, but read-only, to
  // protect the files of the real n1. A valid module can fail the retry too, if it needs to write.
  // So report a failure only if both runs fail in the same way, and otherwise fall back to the
  // `link` check.
  const moduleProblem = await loadModuleInChild(modulePath, "run", "n1", READ_ONLY_FLAGS);
  if (moduleProblem === null || fingerprint(moduleProblem) === fingerprint(firstProblem)) {
    return moduleProblem;
  }
  return await loadModuleInChild(modulePath, "link", "n1");
}

/**
 * The text by which two failures are compared. It omits the temporary directory's name, which
 * differs between runs.
 */
function fingerprint({ details }: ModuleProblem): string {
  return details.replaceAll(/quorate-check-\w+/gu, "");
}

async function loadModuleInChild(
  modulePath: string,
  depth: "link" | "run",
  nodeName: string,
  nodeJsFlags: readonly string[] = [],
): Promise<ModuleProblem | null> {
  /** `#lab` resolves to the program that implements the `check-app` subcommand. */
  const program = fileURLToPath(import.meta.resolve("#lab"));
  // Like each node, the check has a working directory of its own.
  const cwd = withFileErrors(tmpdir(), "written", () =>
    mkdtempSync(join(tmpdir(), "quorate-check-")),
  );
  const daemonFlags = `--name ${nodeName} --data-dir data --cluster-id check --initial-cluster ${nodeName}=127.0.0.1:1`;
  try {
    // Capture stderr in a file instead of a pipe. A process that the module starts could keep a
    // pipe open, and the child's `close` event would never fire.
    await using stderr = await open(join(cwd, ".stderr"), "w+");
    const child = spawn(
      process.execPath,
      [...nodeJsFlags, program, "check-app", modulePath, depth, ...daemonFlags.split(" ")],
      {
        cwd,
        env: daemonEnvironment(),
        stdio: ["ignore", "ignore", stderr.fd, "ipc"],
        timeout: TIMEOUT_MS,
        killSignal: "SIGKILL",
      },
    );
    // The child reports its result in a message. Exit code 0 would not prove success, because the
    // module itself may call `process.exit`.
    let moduleProblem = undefined as ModuleProblem | null | undefined;
    child.on("message", (message: { fault?: ModuleProblem | null }) => {
      if (message.fault !== undefined) moduleProblem = message.fault;
    });
    const kill = (): boolean => child.kill("SIGKILL");
    process.once("exit", kill);
    await once(child, "close").finally(() => process.off("exit", kill));
    if (!child.killed) throwIfInterrupted(child.signalCode);
    if (moduleProblem !== undefined) return moduleProblem;
    const { buffer, bytesRead } = await stderr.read({ position: 0 });
    return {
      problem: `${modulePath} exited or hung while it was loading`,
      remedy: "run it with node",
      details: `${child.exitCode} ${buffer.toString("utf8", 0, bytesRead)}`,
    };
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}
