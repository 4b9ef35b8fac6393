import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import type { NodeId } from "@quorate/wire";

import { throwIfInterrupted } from "../../process/interrupts.ts";
import { CommandError } from "../../shell/errors.ts";
import { withFileErrors } from "../../shell/file-failure.ts";
import { daemonEnvironment } from "./node-process.ts";
import type { LocalNodeReport } from "./node-report.ts";

const TIMEOUT_MS = 60_000;

interface ModuleProblem {
  readonly problem: string;
  readonly remedy: string;
}

interface CheckResult {
  readonly fault: ModuleProblem | null;
  readonly command?: string;
}

export function stoppedNodeId(nodes: readonly LocalNodeReport[]): NodeId | null {
  return nodes.find(({ state }) => state === "down")?.id ?? null;
}

/**
 * Runs the module under a stopped node's name, before a command stops the nodes `ids`. It stops the
 * first of them only if no node is down, so a broken module costs one node however often it is tried.
 * @returns The node that it stopped, if any.
 */
export async function checkAppBeforeStopping(
  modulePath: string | undefined,
  nodes: readonly LocalNodeReport[],
  [firstId]: readonly NodeId[],
  stop: (id: NodeId) => Promise<unknown>,
): Promise<NodeId | null> {
  const stoppedId = stoppedNodeId(nodes);
  await checkApp(modulePath, stoppedId);
  if (modulePath === undefined || stoppedId !== null || firstId === undefined) return null;
  await stop(firstId);
  await checkApp(
    modulePath,
    firstId,
    [`quorate start ${firstId}   (once its module loads)`],
    `only ${firstId} is stopped, and has all its data`,
  );
  return firstId;
}

/**
 * Checks the module of `--app` in a process of its own.
 * @param runAs A node that is not running, because a module may reset files that are named after its
 * node. With null the module is not run, and only its syntax and imports are checked.
 * @returns The module's first command as one types it, if it was run and declares any.
 * @throws CommandError `usage` if the check fails. The error suggests a fix for the module first,
 * and then lists `extraRemedies`.
 */
export async function checkApp(
  modulePath: string | undefined,
  runAs: NodeId | null,
  extraRemedies: string[] = [],
  why = "nothing was started, stopped or deleted",
): Promise<string | undefined> {
  if (modulePath === undefined) return undefined;
  const { fault, command } = await loadModuleInChild(modulePath, runAs);
  if (fault === null) return command;
  throw new CommandError("usage", fault.problem, {
    why: [why],
    try: [fault.remedy, ...extraRemedies],
  });
}

async function loadModuleInChild(modulePath: string, runAs: NodeId | null): Promise<CheckResult> {
  /** `#cli-jobs` resolves to the program that implements the `check-app` subcommand. */
  const program = fileURLToPath(import.meta.resolve("#cli-jobs"));
  // Like each node, the check has a working directory of its own.
  const cwd = withFileErrors(tmpdir(), "written", () =>
    mkdtempSync(join(tmpdir(), "quorate-check-")),
  );
  const mode =
    runAs === null
      ? "link"
      : `run --name ${runAs} --data-dir data --cluster-id check --initial-cluster ${runAs}=127.0.0.1:1`;
  try {
    const child = spawn(process.execPath, [program, "check-app", modulePath, ...mode.split(" ")], {
      cwd,
      env: daemonEnvironment(),
      stdio: ["ignore", "ignore", "ignore", "ipc"],
      timeout: TIMEOUT_MS,
      killSignal: "SIGKILL",
    });
    // The child reports its result in a message. Exit code 0 would not prove success, because the
    // module itself may call `process.exit`.
    const problem = `${modulePath} exited or hung while it was loading`;
    let result: CheckResult = { fault: { problem, remedy: "run it with node" } };
    child.on("message", (message: Partial<CheckResult>) => {
      if (message.fault !== undefined) result = message as CheckResult;
    });
    const kill = (): boolean => child.kill("SIGKILL");
    process.once("exit", kill);
    await once(child, "close").finally(() => process.off("exit", kill));
    if (!child.killed) throwIfInterrupted(child.signalCode);
    return result;
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}
