import type { DashOptions } from "./options.ts";
import { DashRuntime } from "./runtime.ts";
import { runOnce } from "./once.ts";
import { runInk, runPlain, printReplay } from "./run.ts";

export type { LocalActionResult, LocalActions, LocalNode } from "../dash-state/local-actions.ts";
export { Narration } from "./narration/narration.ts";
export type { DashOptions } from "./options.ts";

/**
 * Shows a cluster live until the user quits, and restores the terminal. Quitting never stops nodes.
 *
 * @returns "tour" if the user asked for the tour, otherwise the exit code: 0 quit, 1 the dashboard
 *   failed, 4 no node replied (`once`), 129 SIGHUP, 130 SIGINT, 143 SIGTERM.
 */
export async function runDash(options: DashOptions): Promise<number | "tour"> {
  const why = options.once ? null : whyPlain(options);
  // Plain output is written as events arrive, so past events would appear out of order.
  const runtime = new DashRuntime(options, why === null);
  try {
    if (options.once) return await runOnce(runtime, options);
    if (why === null) return await runInk(runtime, options);
    if (why !== "") options.stderr.write(`note: ${why}: printing events as lines\n`);
    if (options.replay !== undefined) return printReplay(options.replay, options);
    return await runPlain(runtime, options);
  } finally {
    await runtime.close();
  }
}

/** Why plain output is used: "" if the user asked for it, null if a screen can be drawn. */
export function whyPlain({ plain, stdout, env }: DashOptions): string | null {
  if (plain || env["INK_SCREEN_READER"] === "true") return "";
  if (stdout.isTTY !== true) return "the output is not a terminal";
  return env["TERM"] === "dumb" ? "the terminal cannot move its cursor (TERM=dumb)" : null;
}
