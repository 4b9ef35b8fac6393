import { subscribe } from "node:diagnostics_channel";
import { setTimeout as delay } from "node:timers/promises";
import { inspect } from "node:util";
import { ConfigError } from "../config/config-error.ts";
import { checkApplicationModule, loadApplication } from "../embedding/application-module.ts";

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
  // The parent may run this process with restricted permissions. Once the module is denied
  // something, any failure that follows may be due to that restriction. So report no fault.
  for (const scope of ["fs", "child", "worker", "addon", "net", "wasi", "ffi", "inspector"]) {
    subscribe(`node:permission-model:${scope}`, () => {
      process.send?.({ fault: null });
      process.exit(0);
    });
  }
  process.on("uncaughtExceptionMonitor", (error) => {
    const problem = `${path} failed to load: ${String(error)}`;
    process.send?.({ fault: { problem, remedy: "run it with node", details: describe(error) } });
  });
  let fault: object | null = null;
  try {
    await (mode === "link" ? checkApplicationModule(path) : loadApplication(path));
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
