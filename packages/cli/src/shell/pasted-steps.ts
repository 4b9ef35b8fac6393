/**
 * Formats a sequence of shell commands for the user to paste. They run under `set -e`, so they stop
 * at the first failure. They are wrapped in a subshell, because `set -e` would otherwise close the
 * user's terminal.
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
