import { SOFTWARE_VERSION } from "@quorate/wire";
import { manualLine } from "@quorate/wire/files";
import type { Command } from "commander";

import type { CommandLine } from "../input/command-line.ts";
import { CommandError } from "../shell/errors.ts";
import { describeExitCodes, EXIT_CODES } from "../shell/exit-codes.ts";
import { commandNamed, similarCommands } from "./command-names.ts";
import { fullHelp } from "./help-format.ts";

/** @throws CommandError `usage` if `words` name no command. */
function commandOfTopic(program: Command, words: readonly string[]): Command {
  return words.reduce((parent, word, at) => {
    const command = commandNamed(parent, word);
    if (command !== undefined) return command;
    const known = words.slice(0, at);
    const similar = similarCommands(parent, word).map((name) => [...known, name].join(" "));
    const fallbacks = at === 0 ? ["--all", "exit-codes"] : [known.join(" ")];
    throw new CommandError("usage", `unknown help topic "${words.join(" ")}"`, {
      try: [...similar, ...fallbacks].map((topic) => `quorate help ${topic}`),
    });
  }, program);
}

/** Adds `help [command]`, `help exit-codes`, `version`. */
export function addHelpCommands({ program, runAction }: CommandLine): void {
  const print = (text: string): void => program.configureOutput().writeOut?.(text);
  program
    .command("help")
    .summary("show help for a command, or list the exit codes")
    .argument("[topic...]", "a command, such as kill or lab run, or exit-codes")
    .option("--all", "list all commands and the global options", false)
    .action((words: readonly string[], { all }: { all: boolean }) =>
      runAction((context) => {
        if (words.length === 0) {
          if (!all) return program.outputHelp();
          print(fullHelp(program));
          return void context.stdout.write(`\n${manualLine(import.meta.dirname)}`);
        }
        if (words.join(" ") === "exit-codes") {
          if (context.printer.format !== "json") print(describeExitCodes());
          const rows = Object.entries(EXIT_CODES).map(([name, row]) => ({ name, ...row }));
          return context.printer.printJsonDocument("ExitCodes", { exitCodes: rows });
        }
        return commandOfTopic(program, words).outputHelp();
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
