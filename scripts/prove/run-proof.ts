import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { INTERRUPTED, SKIPPED } from "../terminal/read-options.ts";
import { TIME_UP_SIGNAL } from "../terminal/time-limit.ts";

/** `cut`: it had found no failure when its time was up. */
export type Outcome = "ok" | "cut" | "skip" | "FAIL";

export interface ProofRun {
  /** A file in scripts/, and its arguments. */
  readonly command: readonly string[];
  /** Precedes each line of its output. Without one, it has the terminal to itself. */
  readonly label?: string;
  /** Whether it has a lower CPU priority. */
  readonly yieldsCpu?: boolean;
  /** Aborted when its time is up. */
  readonly timeUp?: AbortSignal | undefined;
}

/** A labeled run that prints nothing for this long is reported as still running. */
const SILENCE_MS = 30_000;

/** Runs a script as its npm command would; Ctrl-C reaches it too. */
export async function runProof({ command, label, yieldsCpu, timeUp }: ProofRun): Promise<Outcome> {
  const [script = "", ...args] = command;
  const node = ["--conditions=@quorate/source", join(import.meta.dirname, "..", script), ...args];
  const stdio = label === undefined ? "inherit" : "pipe";
  const child =
    yieldsCpu === true
      ? spawn("nice", ["-n", "5", process.execPath, ...node], { stdio })
      : spawn(process.execPath, node, { stdio });
  const print = (line: string): void => void process.stdout.write(`${label}: ${line}\n`);
  const silence = label === undefined ? null : setInterval(print, SILENCE_MS, "still running");
  for (const input of [child.stdout, child.stderr]) {
    if (input === null) continue;
    createInterface({ input }).on("line", (line) => {
      silence?.refresh();
      print(line);
    });
  }
  const stop = (): void => void child.kill("SIGTERM");
  process.once("SIGTERM", stop);
  timeUp?.addEventListener("abort", () => child.kill(TIME_UP_SIGNAL));
  const [code, signal] = (await once(child, "close")) as [number | null, NodeJS.Signals | null];
  process.off("SIGTERM", stop);
  silence?.close();
  // The signal kills a script that is still loading.
  const isStopped = code === INTERRUPTED || signal === TIME_UP_SIGNAL;
  if (isStopped && timeUp?.aborted === true) return "cut";
  return code === 0 ? "ok" : code === SKIPPED ? "skip" : "FAIL";
}
