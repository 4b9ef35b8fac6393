import type { IncrementChoices, LeaseId } from "@quorate/client/lib";
import { LIMITS } from "@quorate/wire";
import type { Command } from "commander";

import { wholeNumberArgument } from "../input/command-line.ts";
import { CommandError } from "../shell/errors.ts";
import { leaseIdArgument, leaseTtlArgument } from "./lease-arguments.ts";

/** The flags of `incr`, shared by the command and by transactions. */
export interface IncrementFlags {
  readonly by: number;
  readonly lease?: LeaseId;
  readonly ttl?: number;
}

export function addIncrementFlags(command: Command): Command {
  return command
    .option("--by <n>", "the whole number to add, which may be negative", amountArgument, 1)
    .option("--lease <id>", "if the key is new, delete it when this lease ends", leaseIdArgument)
    .option(
      "--ttl <duration>",
      "if the key is new or has no TTL, delete it after this time: 60 (seconds), 10m",
      leaseTtlArgument,
    );
}

/** @throws CommandError `usage`. */
export function parseIncrementFlags({ by, lease, ttl }: IncrementFlags): IncrementChoices {
  if (ttl === undefined) return { by, lease: lease ?? null };
  if (lease !== undefined) throw new CommandError("usage", "--ttl and --lease cannot be combined");
  const minMs = LIMITS.leaseTtlMinMs.value;
  if (ttl < minMs) throw new CommandError("usage", `--ttl must be at least ${minMs / 1000}s`);
  return { by, ttlMs: ttl };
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
