import { QuorateError } from "@quorate/wire";

import type { ExitReason } from "./exit-codes.ts";

interface ErrorDetails {
  /** Facts that explain the error, most important first. At most three are shown. */
  readonly why?: readonly string[];
  /** Commands that may fix it. Write placeholders in capitals, and a note as `COMMAND   (NOTE)`. */
  readonly try?: readonly string[];
  readonly cause?: unknown;
}

/** A command's failure: what happened, why, and what to try. `code` determines the exit code. */
export class CommandError extends QuorateError {
  override readonly name = "CommandError";
  readonly code: ExitReason;
  readonly why: readonly string[];
  readonly remedies: readonly string[];

  constructor(code: ExitReason, what: string, details: ErrorDetails = {}) {
    super(what, { cause: details.cause });
    this.code = code;
    this.why = (details.why ?? []).slice(0, 3);
    // Callers combine remedies from several sources, which may suggest the same command.
    this.remedies = [...new Set(details.try)];
  }
}

/** Extends an error with how far the work got and how to resume it. */
export function withNextStep(
  error: unknown,
  next: { readonly why: string; readonly try: readonly string[] },
): unknown {
  if (!(error instanceof CommandError)) return error;
  return new CommandError(error.code, error.message, {
    // Only three `why` lines are shown, and the one that says how far the work got must be among
    // them.
    why: [...error.why.slice(0, 2), next.why],
    try: [...error.remedies, ...next.try],
    cause: error.cause,
  });
}
