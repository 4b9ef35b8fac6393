import type { Command } from "commander";

/** What a command does once the reader of its output is gone, as in `quorate … | head`. */
export type ClosedPipeAction = "exit" | "fail" | "finish";

/** Their output is their whole purpose, and may be long or endless. */
const ONLY_PRINT = /^(?:get|ls|history|watch|export|logs|dash|tour|lab|snapshot save)(?: |$)/u;
/** They keep something up until they are stopped, so they cannot finish. */
const UNTIL_STOPPED = /^(?:archive|lock|elect|lease keep-alive)$/u;

/** Any other command finishes without its output, so that its exit code stays true. */
export function closedPipeActionOf(command: Command): ClosedPipeAction {
  const name = fullNameOf(command);
  if (ONLY_PRINT.test(name) || (name === "elect" && command.opts()["listen"] === true)) {
    return "exit";
  }
  return UNTIL_STOPPED.test(name) ? "fail" : "finish";
}

function fullNameOf(command: Command): string {
  return command.parent === null ? "" : `${fullNameOf(command.parent)} ${command.name()}`.trim();
}
