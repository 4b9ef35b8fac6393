import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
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
 * The application module may derive file names from the daemon's flags, so the check passes the
 * flags of a node that does not exist.
 */
const NODE_ARGUMENTS = ["--name", "n0", "--data-dir", "data", "--cluster-id", "check"];

/** `link` checks the syntax and the imports. `run` also creates the application, as a starting node does. */
type CheckDepth = "link" | "run";

interface ModuleFault {
  readonly problem: string;
  readonly remedy: string;
}

/**
 * The most thorough check of an application module that is safe while these nodes exist. Several
 * local nodes already run the module side by side, so one more instance is harmless. With a single
 * running node, a second instance might reset a file that the node is using.
 */
export function safeDepth(nodes: readonly LocalNodeReport[]): CheckDepth {
  return nodes.length === 1 && nodes[0]?.state !== "down" ? "link" : "run";
}

/**
 * Checks the module of `--app` in a process of its own.
 * @throws CommandError `usage`, which suggests how to fix the module, followed by `remedies`.
 */
export async function checkApp(
  app: string | undefined,
  depth: CheckDepth,
  remedies: string[] = [],
  why = "nothing was started, stopped or deleted",
): Promise<void> {
  const fault = app === undefined ? null : await findFault(app, depth);
  if (fault === null) return;
  throw new CommandError("usage", fault.problem, { why: [why], try: [fault.remedy, ...remedies] });
}

async function findFault(app: string, depth: CheckDepth): Promise<ModuleFault | null> {
  const program = fileURLToPath(import.meta.resolve("#lab"));
  // Like each node, the check has a working directory of its own.
  const cwd = withFileErrors(tmpdir(), "written", () =>
    mkdtempSync(join(tmpdir(), "quorate-check-")),
  );
  try {
    const child = spawn(process.execPath, [program, "check-app", app, depth, ...NODE_ARGUMENTS], {
      cwd,
      env: daemonEnvironment(),
      stdio: ["ignore", "ignore", "ignore", "ipc"],
      timeout: TIMEOUT_MS,
      killSignal: "SIGKILL",
    });
    let fault = { problem: `${app} could not be checked`, remedy: "run it with node" };
    child.on("message", (message: { fault?: ModuleFault }) => (fault = message.fault ?? fault));
    await once(child, "close");
    if (!child.killed) throwIfInterrupted(child.signalCode);
    return child.exitCode === 0 ? null : fault;
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}
