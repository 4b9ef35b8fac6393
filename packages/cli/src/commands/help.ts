import { SOFTWARE_VERSION } from "@quorate/wire";

import type { CommandLine } from "../input/command-line.ts";
import { CommandError } from "../shell/errors.ts";
import { describeExitCodes, EXIT_CODES } from "../shell/exit-codes.ts";

const OVERVIEW_EXAMPLES = `
Examples:
  quorate up                    start three nodes on this machine
  quorate put hello world
  quorate kill leader --wait    crash the leader and time the failover
  quorate get hello
  quorate dash                  watch the cluster live
  quorate down

More: quorate help exit-codes
`;

/** Adds the examples under the overview, and `help [command]`, `help exit-codes`, `version`. */
export function addHelpCommands({ program, act }: CommandLine): void {
  program.addHelpText("after", OVERVIEW_EXAMPLES);
  program
    .command("help")
    .summary("show help for a command, or list the exit codes")
    .argument("[topic]", "name of a command, or exit-codes")
    .action((topic: string | undefined) =>
      act((context) => {
        if (topic === undefined) return program.outputHelp();
        if (topic === "exit-codes") {
          if (context.printer.format !== "json") context.printer.bytes(describeExitCodes());
          const rows = Object.entries(EXIT_CODES).map(([name, row]) => ({ name, ...row }));
          return context.printer.document("ExitCodes", { exitCodes: rows });
        }
        const command = program.commands.find((known) => known.name() === topic);
        if (command !== undefined) return command.outputHelp();
        throw new CommandError("usage", `unknown help topic "${topic}"`, {
          try: ["quorate help", "quorate help exit-codes"],
        });
      }),
    );
  program
    .command("version")
    .summary("print the Quorate and Node.js versions")
    .action(() =>
      act(({ printer }) => {
        printer.line(`quorate ${SOFTWARE_VERSION} (Node.js ${process.version})`);
        printer.document("Version", { quorate: SOFTWARE_VERSION, node: process.version });
      }),
    );
}
