import { Argument } from "commander";

import type { CommandLine } from "../input/command-line.ts";
import { complete, type KnownNames } from "../completion/candidates.ts";
import { completionScript, FILES, type Shell, SHELLS } from "../completion/scripts.ts";
import type { CommandContext } from "../input/context.ts";
import { LocalCluster } from "../local-cluster/local-cluster.ts";
import { listClusterNames } from "../local-cluster/folders/state-directory.ts";
import { quoteForShell } from "../shell/shell-word.ts";

const EXAMPLES = `
Examples:
  quorate completion bash >> ~/.bashrc
  quorate completion zsh > "\${fpath[1]}/_quorate"
  quorate completion fish > ~/.config/fish/completions/quorate.fish

Completion is registered for the name "quorate". If you use npx: alias quorate='npx quorate'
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

/** Completion must not print errors, so an unreadable cluster offers no names. */
function nodeIdsOf(stateRoot: string, clusterName: string): string[] {
  try {
    return LocalCluster.open(stateRoot, clusterName)?.file.nodes.map(({ id }) => id) ?? [];
  } catch {
    return [];
  }
}

/** Bash splits `--name=ux` into three words, and replaces only the last one. */
function wordsFrom(shell: Shell, words: readonly string[]): readonly string[] {
  if (shell !== "bash") return words;
  return words.flatMap((word, at) => {
    if (word !== "=") return [word];
    return at === words.length - 1 ? [""] : [];
  });
}

export function addCompletionCommand({ program, act }: CommandLine): void {
  const shell = (): Argument =>
    new Argument("<shell>", "the shell to complete for").choices(SHELLS);
  program
    .command("completion")
    .summary("print a shell script for tab completion")
    .description("Prints a shell script that completes commands, flags, clusters and nodes.")
    .addArgument(shell())
    .addHelpText("after", EXAMPLES)
    .action((name: Shell) =>
      act(({ printer, commandPrefix, script }) => {
        // Prefer the name on PATH, which still works after an update has moved the files.
        const called = commandPrefix === "quorate" ? commandPrefix : quoteForShell(script);
        printer.bytes(completionScript(name, called));
      }),
    );
  program
    .command("complete", { hidden: true })
    .description("Used by the `completion` script: prints the candidates for the last word.")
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
