/**
 * Counts the arguments after the first `--`. They form a command to run, and their position alone
 * does not identify them, because earlier arguments are optional.
 */
export function countAfterDashes(args: readonly string[]): number {
  const at = args.indexOf("--");
  return at === -1 ? 0 : args.length - at - 1;
}
