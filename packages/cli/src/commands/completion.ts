import { Argument } from "commander";

import type { CommandLine } from "../shell/command-line.ts";
import type { KnownNames } from "../completion/candidates.ts";
import { complete } from "../completion/candidates.ts";
import type { Shell } from "../completion/scripts.ts";
import { completionScript, FILES, SHELLS } from "../completion/scripts.ts";
import type { CommandContext } from "../shell/context.ts";
import { LocalCluster } from "../local-cluster/local-cluster.ts";
import { listClusterNames } from "../local-cluster/state-directory.ts";
import { quoteForShell } from "../cluster/way-in.ts";

const EXAMPLES = `
Examples:
  quorate completion bash >> ~/.bashrc
  quorate completion zsh > "\${fpath[1]}/_quorate"
  quorate completion fish > ~/.config/fish/completions/quorate.fish

It completes the word quorate. Where you type npx quorate: alias quorate='npx quorate'
`;

function knownNames({ stateRoot, options }: CommandContext): KnownNames {
  const clusterNames = (): string[] => listClusterNames(stateRoot);
  return {
    clusterNames,
    nodeIds: (named) => {
      const name = named ?? options.clusterName;
      const clusters = name === null ? clusterNames() : [name];
      return [...new Set(clusters.flatMap((cluster) => nodeIdsOf(stateRoot, cluster)))];
    },
  };
}

/**
 * Errors are not shown while somebody presses Tab. A cluster that cannot be read offers no names.
 */
function nodeIdsOf(stateRoot: string, clusterName: string): string[] {
  try {
    return LocalCluster.open(stateRoot, clusterName)?.file.nodes.map(({ id }) => id) ?? [];
  } catch {
    return [];
  }
}

/** Bash takes `--name=ux` for three words, and replaces only the last one. */
function wordsFrom(shell: Shell, words: readonly string[]): readonly string[] {
  if (shell !== "bash") return words;
  return words.flatMap((word, at) => {
    if (word !== "=") return [word];
    return at === words.length - 1 ? [""] : [];
  });
}

export function addCompletionCommand({ program, act }: CommandLine): void {
  const shell = (): Argument => new Argument("<shell>", SHELLS.join(", ")).choices(SHELLS);
  program
    .command("completion")
    .summary("complete commands, flags, clusters and nodes at a Tab")
    .description("Prints what a shell needs to complete this command.")
    .addArgument(shell())
    .addHelpText("after", EXAMPLES)
    .action((name: Shell) =>
      act(({ printer, wayIn, script }) => {
        // If the shell finds the program by its name, it still does after an update has moved the
        // files.
        const called = wayIn === "quorate" ? wayIn : quoteForShell(script);
        printer.bytes(completionScript(name, called));
      }),
    );
  program
    .command("complete", { hidden: true })
    .description("For the script of `completion`: what may stand where the last word is.")
    .addArgument(shell())
    .argument("[words...]")
    .action((name: Shell, words: readonly string[]) =>
      act((context) => {
        const found = complete(program, wordsFrom(name, words), knownNames(context));
        const lines =
          found === "files"
            ? [FILES]
            : found.map(({ word, description }) =>
                description === "" ? word : `${word}\t${description}`,
              );
        context.printer.bytes(lines.map((line) => `${line}\n`).join(""));
      }),
    );
}
