import { QuorateError } from "@quorate/wire";

import type { ExitReason } from "./exit-codes.ts";

interface ErrorParts {
  /** Facts that explain it, the most important first. At most three are shown. */
  readonly why?: readonly string[];
  /** Commands that repair it. */
  readonly try?: readonly string[];
  readonly cause?: unknown;
}

/** Why a command did not do its work: what, why, and what to try. `code` gives the exit code. */
export class CommandError extends QuorateError {
  override readonly name = "CommandError";
  readonly code: ExitReason;
  readonly why: readonly string[];
  readonly remedies: readonly string[];

  constructor(code: ExitReason, what: string, parts: ErrorParts = {}) {
    super(what, { cause: parts.cause });
    this.code = code;
    this.why = (parts.why ?? []).slice(0, 3);
    // The same command may mend the cause and tell when it is mended.
    this.remedies = [...new Set(parts.try)];
  }
}
