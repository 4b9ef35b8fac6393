import type { LeaseId, PutChoices } from "@quorate/client/lib";
import type { Command } from "commander";

import { CommandError } from "../shell/errors.ts";
import { keyTtlArgument, leaseIdArgument } from "./lease-arguments.ts";

/** The flags of `put`, shared by the command and by transactions. */
export interface PutChoiceFlags {
  readonly lease?: LeaseId;
  readonly ttl?: number;
  readonly keepTtl: boolean;
  readonly prevKv: boolean;
  readonly ignoreValue: boolean;
  readonly ignoreLease: boolean;
}

export function addPutFlags(command: Command): Command {
  return command
    .option("--ttl <duration>", "delete the key after this time: 60 (seconds), 10m", keyTtlArgument)
    .option("--keep-ttl", "keep the key's TTL or lease; a missing key is an error", false)
    .option("--lease <id>", "delete the key when this lease ends", leaseIdArgument)
    .option("--prev-kv", "also print the previous key and value", false)
    .option("--ignore-value", "keep the current value and change only the TTL or lease", false)
    .option("--ignore-lease", "etcdctl's name for --keep-ttl", false);
}

/** @throws CommandError `usage`. */
export function parsePutFlags(flags: PutChoiceFlags): PutChoices {
  const { lease = null, ttl = null, keepTtl, ignoreLease, prevKv, ignoreValue } = flags;
  const given = [
    ...(ttl === null ? [] : ["--ttl"]),
    ...(lease === null ? [] : ["--lease"]),
    ...(keepTtl || ignoreLease ? [keepTtl ? "--keep-ttl" : "--ignore-lease"] : []),
  ];
  if (given.length <= 1) return { lease, ttlMs: ttl, keepTtl, ignoreLease, prevKv, ignoreValue };
  throw new CommandError("usage", `${given[0]} and ${given[1]} cannot be combined`);
}
