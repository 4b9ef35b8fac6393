import type { Command } from "commander";

/** What a command does once the reader of its output is gone, as in `quorate … | head`. */
export type ClosedPipeAction = "exit" | "fail" | "finish";

/** Commands that only print. Their output may be long or endless. */
const ONLY_PRINT = /^(?:get|ls|history|watch|logs|dash|tour|lab)(?: |$)/u;
/** Commands that write a file to standard output with `-`. A partial file is useless. */
const WRITE_FILE = /^(?:export|snapshot save|user add|user credentials)$/u;
/** Commands that run until they are stopped, so they cannot finish. */
const UNTIL_STOPPED = /^(?:archive|lock|elect|lease keep-alive)$/u;

/**
 * Decides what `command` does when its output pipe closes. A command that is not listed above runs
 * to completion without its output, so that its exit code still reports the outcome.
 */
export function closedPipeActionOf(command: Command): ClosedPipeAction {
  const name = fullNameOf(command);
  if (ONLY_PRINT.test(name) || (name === "elect" && command.opts()["listen"] === true)) {
    return "exit";
  }
  const file: unknown = command.opts()["out"] ?? command.processedArgs[0];
  if (WRITE_FILE.test(name) && file === "-") return "fail";
  return UNTIL_STOPPED.test(name) ? "fail" : "finish";
}

function fullNameOf(command: Command): string {
  return command.parent === null ? "" : `${fullNameOf(command.parent)} ${command.name()}`.trim();
}
