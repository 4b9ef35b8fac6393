import { setTimeout as delay } from "node:timers/promises";
import { ConfigError } from "../config/config-error.ts";
import { checkApplicationModule, loadApplication } from "../embedding/application-module.ts";
import { LoggedMachine } from "../kv/machine/logged-machine.ts";

/**
 * How long to wait after loading the module, so that errors from asynchronous work that it started
 * can surface.
 */
const SETTLE_MS = 100;

/**
 * Checks the application module passed to `quorate up --app`. If `mode` is "link", the module is
 * only checked statically. Otherwise it is loaded. The module may print, exit or leave timers
 * running, so this runs in a child process, which sends the result to its parent and exits.
 */
export async function checkApp(path: string, mode: string): Promise<never> {
  process.on("uncaughtExceptionMonitor", (error) => {
    const problem = `${path} failed to load: ${String(error)}`;
    process.send?.({ fault: { problem, remedy: "run it with node" } });
  });
  let fault: object | null = null;
  let command: string | undefined;
  try {
    const loaded = await (mode === "link" ? checkApplicationModule(path) : loadApplication(path));
    if (loaded?.application instanceof LoggedMachine) command = loaded.application.firstCommand;
    await delay(SETTLE_MS);
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    fault = { ...error.faults[0] };
  }
  await new Promise((resolve) => process.send?.({ fault, command }, resolve));
  process.exit(0);
}
