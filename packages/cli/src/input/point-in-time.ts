import { type Command, Option } from "commander";

import { wholeNumberArgument } from "./command-line.ts";
import { parseTime } from "./parse-time.ts";

/**
 * Selects an earlier state of the store. At most one flag is set, and the state includes the
 * changes made at that revision or time.
 */
export interface PointInTimeFlags {
  readonly toRev?: number;
  readonly to?: Date;
}

/**
 * Adds the options `--to-rev` and `--to`. Their help texts begin with `action`, for example
 * "restore the state".
 */
export function addPointInTimeOptions(command: Command, action: string): Command {
  return command
    .addOption(
      new Option("--to-rev <revision>", `${action} at this revision`)
        .argParser(wholeNumberArgument("--to-rev", 1, Number.MAX_SAFE_INTEGER))
        .conflicts("to"),
    )
    .option(
      "--to <time>",
      `${action} at this time: "10m ago", 14:05 (local) or 2026-03-01T14:05:00Z`,
      (text) => parseTime(text),
    );
}
