import type { Interrupts } from "../input/context.ts";
import { CommandError } from "../shell/errors.ts";
import { exitCodeOf } from "../shell/exit-codes.ts";

const REASONS = { SIGINT: "interrupted", SIGTERM: "terminated" } as const;

let interceptions = 0;

/** Whether the command was started with SIGHUP ignored. Node.js forgets that, so the launcher notes it. */
export function isUnderNohup(): boolean {
  return process.env["QUORATE_NOHUP"] === "1";
}

/** Until the result is disposed, these signals go to `listener` and do not interrupt the command. */
export function interceptSignals(
  signals: readonly NodeJS.Signals[],
  listener: (signal: NodeJS.Signals) => void,
): Disposable {
  interceptions += 1;
  for (const signal of signals) process.on(signal, listener);
  return {
    [Symbol.dispose]: () => {
      interceptions -= 1;
      for (const signal of signals) process.off(signal, listener);
    },
  };
}

/** Handles Ctrl-C and SIGTERM on behalf of the running command. */
export function installInterrupts(): Interrupts {
  const controller = new AbortController();
  let commandHandlesAbort = false;
  const onSignal = (signal: "SIGINT" | "SIGTERM"): void => {
    if (interceptions > 0) return;
    if (!commandHandlesAbort || controller.signal.aborted) {
      process.exit(exitCodeOf(REASONS[signal]));
    }
    if (signal === "SIGINT") {
      process.stderr.write("\nInterrupted: cleaning up. Press Ctrl-C again to stop at once.\n");
    }
    controller.abort(new CommandError(REASONS[signal], `ended by ${signal}`));
  };
  process.on("SIGINT", onSignal);
  process.on("SIGTERM", onSignal);
  return {
    enableGracefulStop: () => {
      commandHandlesAbort = true;
      return controller.signal;
    },
    removeHandlers: () => {
      process.off("SIGINT", onSignal);
      process.off("SIGTERM", onSignal);
    },
  };
}

/**
 * Throws an `interrupted` error if a child process was ended by SIGINT. Ctrl-C reaches the child
 * and this process together, but Node.js may report the child's exit first. Without this check,
 * that exit would look like a failure.
 */
export function throwIfInterrupted(signal: NodeJS.Signals | null | undefined): void {
  if (signal === "SIGINT") throw new CommandError("interrupted", "ended by SIGINT");
}
