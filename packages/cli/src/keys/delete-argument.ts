import type { Command } from "commander";

import { CommandError } from "../shell/errors.ts";
import { parseKeyOrEmpty } from "./key-argument.ts";
import {
  addRangeArguments,
  type KeySelection,
  parseKeySelection,
  type RangeFlags,
} from "./range-argument.ts";

/** The flags of `del`, as a command and as a line of a transaction. */
export interface DeleteFlags extends RangeFlags {
  readonly range: boolean;
  readonly prevKv: boolean;
  readonly yes: boolean;
}

export function addDeleteArguments(command: Command): Command {
  return addRangeArguments(command)
    .option("--range", "select all keys from <key> up to [range_end]", false)
    .option("--prev-kv", "also print the deleted keys and values", false)
    .option("-y, --yes", "do not ask before deleting every key", false);
}

/**
 * Two operands are a range only with `--range`, because they look like two keys, or like one with
 * an unquoted space.
 * @throws CommandError `usage`.
 */
export function parseDeleteSelection(
  keyText: string,
  endText: string | undefined,
  flags: DeleteFlags,
): KeySelection {
  const selection = parseKeySelection(keyText, endText, flags);
  if (flags.range === (endText !== undefined)) return selection;
  if (flags.range) {
    throw new CommandError("usage", "--range needs a first key and an end", {
      try: ["quorate del a m --range"],
    });
  }
  throw new CommandError("usage", "del takes one key, or with --range the two ends of a range", {
    try: [
      "delete each key by itself, and quote a key that has a space",
      "add --range   (deletes all keys from the first up to the second)",
    ],
  });
}

/**
 * Describes a range that begins at the store's first key, as one from an unset variable does. Null
 * for any other range. As in etcd, one NUL byte is the lowest key, and as an end it means none.
 */
export function describeUnboundedDelete(
  keyText: string,
  endText: string | undefined,
  flags: RangeFlags,
): string | null {
  const isNul = (text: string): boolean => Buffer.of(0).equals(parseKeyOrEmpty(text, flags));
  if (parseKeyOrEmpty(keyText, flags).length > 0 && (flags.prefix || !isNul(keyText))) return null;
  return endText === undefined || isNul(endText)
    ? "every key in the cluster"
    : "every key before the end of the range";
}
