export const SHELLS = ["bash", "zsh", "fish"] as const;
export type Shell = (typeof SHELLS)[number];

/** The sole output of `quorate complete` when the shell should complete file names. */
export const FILES = ":files";

/**
 * The completion script for a shell. On each Tab it runs `program`, a shell-quoted command, with
 * the words typed so far. The words are never evaluated, so a half-typed `$(…)` has no effect.
 */
export function completionScript(shell: Shell, program: string): string {
  return SCRIPTS[shell](program);
}

const SCRIPTS: Readonly<Record<Shell, (program: string) => string>> = {
  bash: (program) => `# Completion of quorate for bash.
_quorate() {
  local line
  COMPREPLY=()
  while IFS= read -r line; do
    if [ "$line" = "${FILES}" ]; then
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
    if [[ "$line" == "${FILES}" ]]; then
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
  if test "$found" = "${FILES}"
    __fish_complete_path "$begun"
  else
    string join \\n -- $found
  end
end
complete -c quorate -f -a '(__quorate_complete)'
`,
};
