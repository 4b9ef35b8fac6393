import type { LeaseId, PutChoices } from "@quorate/wire/client";
import type { Command } from "commander";

import { CommandError } from "../../shell/errors.ts";
import { leaseIdArgument } from "./lease-id.ts";

/** Flags that a put has on a command line as in a transaction: etcdctl's. */
export interface PutChoiceFlags {
  readonly lease?: LeaseId;
  readonly prevKv: boolean;
  readonly ignoreValue: boolean;
  readonly ignoreLease: boolean;
}

export function addPutFlags(command: Command): Command {
  return command
    .option("--lease <id>", "delete the key when this lease ends", leaseIdArgument)
    .option("--prev-kv", "also print what the key held before", false)
    .option("--ignore-value", "keep the value, and change the lease", false)
    .option("--ignore-lease", "keep the lease, and change the value", false);
}

/** @throws CommandError `usage`. */
export function putChoicesOf(flags: PutChoiceFlags): PutChoices {
  const { lease = null, prevKv, ignoreValue, ignoreLease } = flags;
  if (lease === null || !ignoreLease) return { lease, prevKv, ignoreValue, ignoreLease };
  throw new CommandError("usage", "--lease and --ignore-lease: only one of them can be meant");
}
