import type { ChildProcess } from "node:child_process";
import { constants } from "node:os";

const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

const cleanups = new Set<() => void>();

/**
 * Runs `cleanUp` when this process exits: normally, after an error, or on a signal that has no other
 * listener. SIGKILL skips it. Returns a function that cancels the clean-up.
 */
export function onProcessExit(cleanUp: () => void): () => void {
  if (!process.listeners("exit").includes(cleanAll)) installHandlers();
  cleanups.add(cleanUp);
  return () => void cleanups.delete(cleanUp);
}

/**
 * Kills `child` if this process exits first. When the test runner aborts a test file, it signals
 * only that file's process. The process then dies without running its `after` hooks or the timeout
 * of `spawn`, which would leave the child running.
 */
export function killOnExit<Child extends ChildProcess>(child: Child): Child {
  const cancel = onProcessExit(() => child.kill("SIGKILL"));
  return child.once("exit", cancel);
}

function cleanAll(): void {
  for (const cleanUp of cleanups) cleanUp();
}

function installHandlers(): void {
  process.on("exit", cleanAll);
  for (const signal of SIGNALS) {
    process.on(signal, () => {
      // Exit only if this is the sole listener. Otherwise the other listener decides when to exit,
      // and may need the child processes until then.
      if (process.listenerCount(signal) === 1) process.exit(128 + constants.signals[signal]);
    });
  }
}
