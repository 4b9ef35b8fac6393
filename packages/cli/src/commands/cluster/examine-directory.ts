import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import type { JsonValue } from "../../output/json.ts";
import { throwIfInterrupted } from "../../process/interrupts.ts";
import { CommandError } from "../../shell/errors.ts";
import type { ExitReason } from "../../shell/exit-codes.ts";

/** As packages/node/src/inspection/directory-report.ts defines it. */
export interface DirectoryReport {
  readonly verdict: "intact" | "repairable" | "damaged";
  readonly problem: string | null;
  readonly facts: readonly {
    readonly label: string;
    readonly text: string;
    readonly fields: Readonly<Record<string, JsonValue>>;
  }[];
  readonly advice: readonly string[];
}

type Refusal = Readonly<Record<"code" | "subject" | "verb" | "remedy", string>>;

const REASONS: Readonly<Record<string, ExitReason>> = {
  notBootstrapped: "notFound",
  locked: "localConflict",
};

/** Examines a data directory in the helper program, which has the node's storage code. */
export async function examineDirectory(
  job: "inspect" | "verify",
  directory: string,
  signal: AbortSignal,
  onPercent: (percent: number) => void,
): Promise<DirectoryReport> {
  const scratch = privateFolder();
  try {
    const program = fileURLToPath(import.meta.resolve("#lab"));
    const child = spawn(process.execPath, [program, job, directory, scratch], {
      stdio: ["ignore", "pipe", "pipe", "ipc"],
    });
    let [stdout, stderr] = ["", ""];
    child.stdout?.setEncoding("utf8").on("data", (chunk: string) => (stdout += chunk));
    child.stderr?.setEncoding("utf8").on("data", (chunk: string) => (stderr += chunk));
    child.on("message", (percent) => onPercent(Number(percent)));
    signal.addEventListener("abort", () => child.kill("SIGKILL"));
    await once(child, "close");
    signal.throwIfAborted();
    throwIfInterrupted(child.signalCode);
    if (child.exitCode !== 0) {
      const killed = `the check was ended by ${child.signalCode}; it may have run out of memory`;
      const why = [child.signalCode === null ? stderr : killed];
      throw new CommandError("failed", `${directory} could not be examined`, { why });
    }
    const result = JSON.parse(stdout) as { report: DirectoryReport } | { refusal: Refusal };
    if ("report" in result) return result.report;
    const { code, subject, verb, remedy } = result.refusal;
    throw new CommandError(REASONS[code] ?? "failed", `${subject} ${verb}`, { try: [remedy] });
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

/** Only its owner can read it: the copy of a log contains values and the hashes of passwords. */
function privateFolder(): string {
  try {
    return mkdtempSync(join(tmpdir(), "quorate-data-"));
  } catch (cause) {
    throw new CommandError("failed", `cannot copy the database to ${tmpdir()}`, {
      why: [cause instanceof Error ? cause.message : String(cause)],
      try: ["Set TMPDIR to a folder that you can write to"],
    });
  }
}
