import type { SelectOptions } from "@quorate/wire/client";
import type { Command } from "commander";
import { InvalidArgumentError, Option } from "commander";

import { wholeNumberArgument } from "../../shell/command-line.ts";
import { CommandError } from "../../shell/errors.ts";

/** Flags of a read that choose among the keys: etcdctl's. */
export interface SelectFlags {
  readonly limit?: number;
  readonly rev?: number;
  readonly order?: "ascend" | "descend";
  readonly sortBy?: keyof typeof SORT_TARGETS;
  readonly keysOnly: boolean;
  readonly countOnly: boolean;
}

const SORT_TARGETS = {
  key: "key",
  value: "value",
  version: "version",
  create: "create",
  modify: "mod",
} as const;

/** Adds them to `get`, on a command line as in a transaction. */
export function addSelectFlags(command: Command): Command {
  const count = (name: string) => wholeNumberArgument(name, 0, Number.MAX_SAFE_INTEGER);
  return command
    .option("--limit <n>", "at most so many keys; 0: all", count("--limit"))
    .option("--rev <n>", "as the store was at this revision", count("--rev"))
    .addOption(wordOption("--order <order>", "of the results", ["ascend", "descend"]))
    .addOption(
      wordOption("--sort-by <what>", "what they are ordered by", Object.keys(SORT_TARGETS)),
    )
    .option("--keys-only", "without the values", false)
    .option("--count-only", "only how many keys there are", false);
}

/** An option that takes one of some words, in whichever case: etcdctl's are capitals. */
function wordOption(flags: string, description: string, words: readonly string[]): Option {
  return new Option(flags, description).choices(words).argParser((text) => {
    const word = words.find((known) => known === text.toLowerCase());
    if (word !== undefined) return word;
    throw new InvalidArgumentError(`Allowed choices are ${words.join(", ")}.`);
  });
}

/** @throws CommandError `usage`. */
export function selectionOf(flags: SelectFlags): SelectOptions {
  const { limit = 0, rev = 0, sortBy, keysOnly, countOnly } = flags;
  if (keysOnly && countOnly) {
    throw new CommandError("usage", "--keys-only and --count-only: only one of them can be meant");
  }
  return {
    limit,
    revision: rev,
    // Without an order, etcd would sort only the first keys of a limited range.
    order: flags.order ?? (sortBy === undefined ? "none" : "ascend"),
    sortBy: SORT_TARGETS[sortBy ?? "key"],
    keysOnly,
    countOnly,
  };
}
