import { setTimeout as delay } from "node:timers/promises";
import { inspect } from "node:util";
import { ConfigError } from "../config/config-error.ts";
import { checkApplicationModule, loadApplication } from "../embedding/application-module.ts";

/** Work that the module began without awaiting it gets this long to fail. */
const SETTLE_MS = 100;

/**
 * Checks the module of `quorate up --app`, to the `depth` that the command has chosen. The module may
 * print, exit or leave timers running, so this sends the result to the parent process, and exits.
 */
export async function checkApp(path: string, depth: string): Promise<never> {
  process.on("uncaughtExceptionMonitor", (error) => {
    const problem = `${path} failed to load: ${String(error)}`;
    process.send?.({ fault: { problem, remedy: "run it with node", details: describe(error) } });
  });
  let fault: object | null = null;
  try {
    await (depth === "link" ? checkApplicationModule(path) : loadApplication(path));
    await delay(SETTLE_MS);
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    fault = { ...error.faults[0], details: describe(error) };
  }
  await new Promise((resolve) => process.send?.({ fault }, resolve));
  process.exit(0);
}

function describe(error: unknown): string {
  return inspect(error, { depth: 10 });
}
