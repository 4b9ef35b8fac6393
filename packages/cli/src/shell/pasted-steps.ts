/**
 * The lines to print for commands that depend on each other. When pasted, they stop at the first that
 * fails, and the subshell keeps `set -e` from closing the user's terminal.
 */
export function pastedSteps(commands: readonly string[]): string[] {
  if (commands.length <= 1) return [...commands];
  return ["(", ...["set -e", ...commands].map((command) => `  ${command}`), ")"];
}
