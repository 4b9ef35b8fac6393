import { CommandError } from "./errors.ts";
import type { Environment } from "./environment.ts";

/**
 * What a variable of the environment says; null where it is not set or blank, as `QUORATE_TIMEOUT=`
 * in a script or a container's file means it.
 *
 * @throws CommandError `usage` that names the variable, with what `parse` says of its value.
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
