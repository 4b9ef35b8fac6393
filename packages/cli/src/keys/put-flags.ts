import type { LeaseId, PutChoices } from "@quorate/client/lib";
import type { Command } from "commander";

import { CommandError } from "../shell/errors.ts";
import { leaseIdArgument } from "./lease-arguments.ts";

/** etcdctl's flags for `put`, shared by the command and by transactions. */
export interface PutChoiceFlags {
  readonly lease?: LeaseId;
  readonly prevKv: boolean;
  readonly ignoreValue: boolean;
  readonly ignoreLease: boolean;
}

export function addPutFlags(command: Command): Command {
  return command
    .option("--lease <id>", "delete the key when this lease ends", leaseIdArgument)
    .option("--prev-kv", "also print the previous key and value", false)
    .option("--ignore-value", "keep the current value and change only the lease", false)
    .option("--ignore-lease", "keep the current lease and change only the value", false);
}

/** @throws CommandError `usage`. */
export function parsePutFlags(flags: PutChoiceFlags): PutChoices {
  const { lease = null, prevKv, ignoreValue, ignoreLease } = flags;
  if (lease === null || !ignoreLease) return { lease, prevKv, ignoreValue, ignoreLease };
  throw new CommandError("usage", "--lease and --ignore-lease cannot be combined");
}
