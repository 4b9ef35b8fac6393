import { SOFTWARE_VERSION } from "@quorate/wire";
import { manualLine } from "@quorate/wire/files";

import type { CommandLine } from "../input/command-line.ts";
import { CommandError } from "../shell/errors.ts";
import { describeExitCodes, EXIT_CODES } from "../shell/exit-codes.ts";
import { commandNamed, similarCommands } from "./command-names.ts";
import { fullHelp } from "./help-format.ts";

/** Adds `help [command]`, `help exit-codes`, `version`. */
export function addHelpCommands({ program, runAction }: CommandLine): void {
  const print = (text: string): void => program.configureOutput().writeOut?.(text);
  program
    .command("help")
    .summary("show help for a command, or list the exit codes")
    .argument("[topic]", "name of a command, or exit-codes")
    .option("--all", "list all commands and the global options", false)
    .action((topic: string | undefined, { all }: { all: boolean }) =>
      runAction((context) => {
        if (topic === undefined) {
          if (!all) return program.outputHelp();
          print(fullHelp(program));
          return void context.stdout.write(`\n${manualLine(import.meta.dirname)}`);
        }
        if (topic === "exit-codes") {
          if (context.printer.format !== "json") print(describeExitCodes());
          const rows = Object.entries(EXIT_CODES).map(([name, row]) => ({ name, ...row }));
          return context.printer.printJsonDocument("ExitCodes", { exitCodes: rows });
        }
        const command = commandNamed(program, topic);
        if (command !== undefined) return command.outputHelp();
        throw new CommandError("usage", `unknown help topic "${topic}"`, {
          try: [...similarCommands(program, topic), "--all", "exit-codes"].map(
            (one) => `quorate help ${one}`,
          ),
        });
      }),
    );
  program
    .command("version")
    .summary("print the Quorate and Node.js versions")
    .action(() =>
      runAction(({ printer }) => {
        printer.line(`quorate ${SOFTWARE_VERSION} (Node.js ${process.version})`);
        printer.printJsonDocument("Version", { quorate: SOFTWARE_VERSION, node: process.version });
      }),
    );
}
