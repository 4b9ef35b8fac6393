import type { Command } from "commander";

import { wholeNumberArgument } from "../input/command-line.ts";
import { CommandError } from "../shell/errors.ts";

/** Flags of a conditional write. */
export interface ConditionFlags {
  readonly ifRev?: number;
  readonly ifAbsent?: boolean;
}

/** The required modRevision: 0 if the key must not exist, null if the write is unconditional. */
export function requiredRevision({ ifRev, ifAbsent }: ConditionFlags): number | null {
  if (ifAbsent !== true) return ifRev ?? null;
  if (ifRev === undefined) return 0;
  throw new CommandError("usage", "--if-rev and --if-absent cannot be combined", {
    why: ["a key that does not exist has no revision"],
  });
}

export function addIfRevision(command: Command): Command {
  return command.option(
    "--if-rev <n>",
    "only if the key has this modRevision (see get -o json); otherwise exit 7",
    wholeNumberArgument("--if-rev", 1, Number.MAX_SAFE_INTEGER),
  );
}
