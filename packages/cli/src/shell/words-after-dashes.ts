/**
 * How many words of a command line stand after the first `--`. They are a command to run, where other
 * arguments before them may be left out.
 */
export function countAfterDashes(args: readonly string[]): number {
  const at = args.indexOf("--");
  return at === -1 ? 0 : args.length - at - 1;
}
