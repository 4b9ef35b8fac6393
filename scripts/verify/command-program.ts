import { Readable } from "node:stream";
import type { CommandLine } from "../../packages/cli/src/input/command-line.ts";
import { addAllCommands } from "../../packages/cli/src/commands/index.ts";
import { runCommandLine } from "../../packages/cli/src/commands/run-command-line.ts";

export type Command = CommandLine["program"];

/** The `quorate` program with all of its subcommands and options. */
export async function commandProgram(): Promise<Command> {
  const { promise, resolve } = Promise.withResolvers<Command>();
  const nullOutput = { write: () => true };
  const context = {
    stdin: Readable.from([]),
    stdout: nullOutput,
    stderr: nullOutput,
    environment: {},
    commandPrefix: "quorate",
    scriptPath: "quorate",
    interrupts: {
      enableGracefulStop: () => new AbortController().signal,
      removeHandlers: () => undefined,
    },
  };
  await runCommandLine(["--version"], context, async (line) => {
    await addAllCommands(line);
    resolve(line.program);
  });
  return promise;
}
