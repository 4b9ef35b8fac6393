import { CommandError } from "./errors.ts";

/** A set of environment variables, such as `process.env`. */
export type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Parses an environment variable. Returns null if it is unset or blank: scripts and container files
 * write `QUORATE_TIMEOUT=` to unset it.
 *
 * @throws CommandError `usage` with the variable's name and the error from `parse`.
 */
export function environmentValue<T>(
  environment: Environment,
  variable: string,
  parse: (text: string) => T,
): T | null {
  const text = environment[variable]?.trim() ?? "";
  if (text === "") return null;
  try {
    return parse(text);
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    throw new CommandError("usage", `${variable} in the environment: ${error.message}`, {
      why: error.why,
      try: [`unset ${variable}`, ...error.remedies],
      cause: error,
    });
  }
}
