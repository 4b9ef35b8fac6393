import type { ParseArgsConfig } from "node:util";
import { parseArgs } from "node:util";

/** The exit code after Ctrl-C. */
export const INTERRUPTED = 130;
/** The exit code of a proof that could check nothing on this machine. */
export const SKIPPED = 77;

/** The command line is invalid. */
export class UsageError extends Error {}

/** Like `parseArgs`. @throws UsageError */
export function parseOptions<T extends ParseArgsConfig>(
  config: T,
): ReturnType<typeof parseArgs<T>> {
  try {
    return parseArgs(config);
  } catch (error) {
    if (!(error instanceof TypeError && "code" in error)) throw error;
    throw new UsageError(error.message.replaceAll("\n", " "));
  }
}

/** Like `parseArgs`, but an argument that `command` does not know ends the process with code 2. */
export function readOptions<T extends ParseArgsConfig>(
  command: string,
  config: T,
): ReturnType<typeof parseArgs<T>> {
  try {
    return parseOptions(config);
  } catch (error) {
    process.exit(reportUsage(command, error));
  }
}

/** Sets the exit code to the result of `main`, or to 2 if it throws a {@link UsageError}. */
export async function runMain(command: string, main: () => Promise<number>): Promise<void> {
  process.exitCode = await main().catch((error: unknown) => reportUsage(command, error));
}

function reportUsage(command: string, error: unknown): number {
  if (!(error instanceof UsageError)) throw error;
  process.stderr.write(`error: ${error.message}\n  try:  ${command} -- --help\n`);
  return 2;
}

/** Prints `help`, and returns the exit code. */
export function printHelp(help: string): number {
  process.stdout.write(help);
  return 0;
}

/** The value of the option `name`. @throws UsageError */
export function wholeNumber(name: string, text: string, min: number, max = Infinity): number {
  const value = text.trim() === "" ? Number.NaN : Number(text);
  if (Number.isSafeInteger(value) && value >= min && value <= max) return value;
  const range = max === Infinity ? `of at least ${min}` : `from ${min} to ${max}`;
  throw new UsageError(`--${name} is ${text}, not a whole number ${range}`);
}

/** The value of `--minutes`. A timer cannot wait much longer than the maximum. @throws UsageError */
export function parseMinutes(text: string): number {
  const value = Number(text);
  if (value > 0 && value <= 30_000) return value;
  throw new UsageError(`--minutes is ${text}, not a number above 0 and up to 30000`);
}
