/**
 * The lines to print for commands that depend on each other. When pasted, they stop at the first that
 * fails, and the subshell keeps `set -e` from closing the user's terminal.
 */
export function formatForPasting(commands: readonly string[]): string[] {
  if (commands.length <= 1) return [...commands];
  return ["(", ...["set -e", ...commands].map((command) => `  ${command}`), ")"];
}

/**
 * The lines to print for a suggestion, which may have the form `COMMAND   (NOTE)`. The note gets its
 * own line, so that the command's line can be copied whole.
 */
export function suggestionLines(suggestion: string): string[] {
  const [, command, note] = /^(.*) {3}(\(.*\))$/u.exec(suggestion) ?? [];
  return command === undefined ? [suggestion] : [command, `  ${note}`];
}

/** The `try:` lines of an error. */
export function remedyLines(remedies: readonly string[]): string[] {
  return remedies
    .flatMap(suggestionLines)
    .map((line, at) => `${at === 0 ? "  try:  " : "        "}${line}`);
}
