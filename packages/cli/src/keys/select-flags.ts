import type { SelectOptions } from "@quorate/client/lib";
import { type Command, InvalidArgumentError, Option } from "commander";

import { wholeNumberArgument } from "../input/command-line.ts";
import { CommandError } from "../shell/errors.ts";

/** etcdctl's flags for limiting and sorting a read. */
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

/**
 * Adds the {@link SelectFlags} to a command. Used for `quorate get`, and for a `get` inside a
 * transaction.
 */
export function addSelectFlags(command: Command): Command {
  const count = (name: string) => wholeNumberArgument(name, 0, Number.MAX_SAFE_INTEGER);
  return command
    .option("--limit <n>", "maximum number of keys; 0 for no limit", count("--limit"))
    .option("--rev <n>", "read the store as of this revision", count("--rev"))
    .addOption(choiceOption("--order <order>", "sort order", ["ascend", "descend"]))
    .addOption(choiceOption("--sort-by <what>", "field to sort by", Object.keys(SORT_TARGETS)))
    .option("--keys-only", "print keys without their values", false)
    .option("--count-only", "print only the number of keys", false);
}

/** An option with case-insensitive choices, since etcdctl's are in upper case. */
function choiceOption(flags: string, description: string, words: readonly string[]): Option {
  return new Option(flags, description).choices(words).argParser((text) => {
    const word = words.find((known) => known === text.toLowerCase());
    if (word !== undefined) return word;
    throw new InvalidArgumentError(`Allowed choices are ${words.join(", ")}.`);
  });
}

/** @throws CommandError `usage`. */
export function parseSelectFlags(flags: SelectFlags): SelectOptions {
  const { limit = 0, rev = 0, sortBy, keysOnly, countOnly } = flags;
  if (keysOnly && countOnly) {
    throw new CommandError("usage", "--keys-only and --count-only cannot be combined");
  }
  return {
    limit,
    revision: rev,
    // `--sort-by` implies ascending order. With no order, etcd would apply the limit first and sort
    // only those keys.
    order: flags.order ?? (sortBy === undefined ? "none" : "ascend"),
    sortBy: SORT_TARGETS[sortBy ?? "key"],
    keysOnly,
    countOnly,
  };
}
