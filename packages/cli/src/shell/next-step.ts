import { CommandError } from "./errors.ts";

/** Adds to an error how to resume from where the work stopped. */
export function withNextStep(
  error: unknown,
  next: { readonly why: string; readonly try: readonly string[] },
): unknown {
  if (!(error instanceof CommandError)) return error;
  return new CommandError(error.code, error.message, {
    // Only three facts are shown, and the progress must be one of them.
    why: [...error.why.slice(0, 2), next.why],
    try: [...error.remedies, ...next.try],
    cause: error.cause,
  });
}
