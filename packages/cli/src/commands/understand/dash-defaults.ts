import type { CommandContext } from "../../input/context.ts";
import type { DashOptions } from "../../dash/index.ts";
import { CommandError } from "../../shell/errors.ts";

/** Options for a read-only dashboard on this terminal, with no endpoints yet. */
export function dashDefaults({ printer, options, environment }: CommandContext): DashOptions {
  if (printer.format === "json") {
    throw new CommandError("usage", "dash has no JSON output", {
      try: ["quorate status -o json"],
    });
  }
  return {
    endpoints: [],
    clusterName: "",
    localActions: null,
    rewriteHint: (text) => printer.hints.rewrite(text),
    once: false,
    plain: false,
    ascii: false,
    mouse: true,
    noColor: !options.color || (environment["NO_COLOR"] ?? "") !== "",
    fps: 10,
    readOnly: true,
    stdin: process.stdin,
    stdout: process.stdout,
    stderr: process.stderr,
    env: environment,
  };
}
