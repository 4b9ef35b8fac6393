import type { LeaseId } from "@quorate/client/lib";
import type { Command } from "commander";

import { wholeNumberArgument } from "../input/command-line.ts";
import { CommandError } from "../shell/errors.ts";
import { leaseIdArgument } from "./lease-arguments.ts";

/** The flags of `incr`, shared by the command and by transactions. */
export interface IncrementFlags {
  readonly by: number;
  readonly lease?: LeaseId;
}

export function addIncrementFlags(command: Command): Command {
  return command
    .option("--by <n>", "the whole number to add, which may be negative", amountArgument, 1)
    .option("--lease <id>", "if the key is new, delete it when this lease ends", leaseIdArgument);
}

function amountArgument(text: string): number {
  const parse = wholeNumberArgument("--by", 0, Number.MAX_SAFE_INTEGER);
  try {
    return text.startsWith("-") ? -parse(text.slice(1)) : parse(text);
  } catch (cause) {
    const message = `--by: "${text}" is not a whole number within ±(2^53 - 1)`;
    throw new CommandError("usage", message, { cause });
  }
}
