import { Argument } from "commander";

import type { CommandLine } from "../input/command-line.ts";
import { complete, type KnownNames } from "../completion/candidates.ts";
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

const SHELLS = ["bash", "zsh", "fish"] as const;

function knownNames({ stateRoot, options }: CommandContext): KnownNames {
  const clusterNames = (): string[] => listClusterNames(stateRoot);
  return {
    clusterNames,
    nodeIds: (givenName) => {
      const name = givenName ?? options.clusterName;
      const clusters = name === null ? clusterNames() : [name];
      return [...new Set(clusters.flatMap((cluster) => nodeIdsOf(stateRoot, cluster)))];
    },
  };
}

/**
 * Returns the node ids of a local cluster. Completion must not print errors, so the list is empty
 * if the cluster's file cannot be read.
 */
function nodeIdsOf(stateRoot: string, clusterName: string): string[] {
  try {
    return LocalCluster.open(stateRoot, clusterName)?.file.nodes.map(({ id }) => id) ?? [];
  } catch {
    return [];
  }
}

/**
 * Removes the "=" words that Bash produces by splitting `--name=value` into three words. A trailing
 * "=" becomes an empty word, which is the value to complete.
 */
function withoutBashEqualsWords(shell: Shell, words: readonly string[]): readonly string[] {
  if (shell !== "bash") return words;
  return words.flatMap((word, at) => {
    if (word !== "=") return [word];
    return at === words.length - 1 ? [""] : [];
  });
}

export function addCompletionCommand({ program, runAction }: CommandLine): void {
  const shellArgument = (): Argument =>
    new Argument("<shell>", "the shell to complete for").choices(SHELLS);
  program
    .command("completion")
    .summary("print a shell script for tab completion")
    .description("Prints a shell script that completes commands, flags, clusters and nodes.")
    .addArgument(shellArgument())
    .addHelpText("after", EXAMPLES)
    .action((shellName: Shell) =>
      runAction(({ printer, commandPrefix, scriptPath }) => {
        // If `quorate` is on PATH, make the script call it by name. An absolute path would break
        // when an update moves the installed files.
        const invocation = commandPrefix === "quorate" ? commandPrefix : quoteForShell(scriptPath);
        printer.bytes(completionScript(shellName, invocation));
      }),
    );
  program
    .command("complete", { hidden: true })
    .description("Used by the `completion` script: prints the candidates for the last word.")
    .addArgument(shellArgument())
    .argument("[words...]")
    .action((shellName: Shell, words: readonly string[]) =>
      runAction((context) => {
        const candidates = complete(
          program,
          withoutBashEqualsWords(shellName, words),
          knownNames(context),
        );
        const lines =
          candidates === "files"
            ? [COMPLETE_FILES_MARKER]
            : candidates.map(({ word, description }) =>
                description === "" ? word : `${word}\t${description}`,
              );
        context.printer.bytes(lines.map((line) => `${line}\n`).join(""));
      }),
    );
}

type Shell = (typeof SHELLS)[number];

/** The sole output of `quorate complete` when the shell should complete file names. */
const COMPLETE_FILES_MARKER = ":files";

/**
 * The completion script for a shell. On each Tab it runs `program`, a shell-quoted command, with
 * the words typed so far. The words are never evaluated, so a half-typed `$(…)` has no effect.
 */
function completionScript(shell: Shell, program: string): string {
  return SCRIPTS[shell](program);
}

const SCRIPTS: Readonly<Record<Shell, (program: string) => string>> = {
  bash: (program) => `# Completion of quorate for bash.
_quorate() {
  local line
  COMPREPLY=()
  while IFS= read -r line; do
    if [ "$line" = "${COMPLETE_FILES_MARKER}" ]; then
      compopt -o default 2>/dev/null
    else
      COMPREPLY+=("\${line%%$'\\t'*}")
    fi
  done < <(${program} complete bash -- "\${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
}
complete -F _quorate quorate
`,
  zsh: (program) => `#compdef quorate
# Completion of quorate for zsh.
_quorate() {
  local line
  local -a values shown
  while IFS= read -r line; do
    if [[ "$line" == "${COMPLETE_FILES_MARKER}" ]]; then
      _files
      return
    fi
    values+=("\${line%%$'\\t'*}")
    shown+=("\${line/$'\\t'/  -- }")
  done < <(${program} complete zsh -- "\${(@)words[2,CURRENT]}" 2>/dev/null)
  compadd -l -d shown -a values
}
if [ "\${funcstack[1]}" = "_quorate" ]; then
  _quorate "$@"
else
  compdef _quorate quorate
fi
`,
  fish: (program) => `# Completion of quorate for fish.
function __quorate_complete
  set -l begun (commandline -ct)
  set -l words (commandline -opc)
  set -l found (${program} complete fish -- $words[2..-1] "$begun" 2>/dev/null)
  if test "$found" = "${COMPLETE_FILES_MARKER}"
    __fish_complete_path "$begun"
  else
    string join \\n -- $found
  end
end
complete -c quorate -f -a '(__quorate_complete)'
`,
};
