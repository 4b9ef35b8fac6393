import { CommandError } from "../shell/errors.ts";

/** The same failure, with how to go on from where the work stopped. */
export function withNextStep(
  error: unknown,
  next: { readonly why: string; readonly try: readonly string[] },
): unknown {
  if (!(error instanceof CommandError)) return error;
  return new CommandError(error.code, error.message, {
    // Three are shown: how far it came is one of them.
    why: [...error.why.slice(0, 2), next.why],
    try: [...error.remedies, ...next.try],
    cause: error.cause,
  });
}
