/*
 * A command that deletes or exposes keys takes a range only if it is asked for by name. Two operands
 * look like two keys, or like one with an unquoted space, and an empty key like an unset variable.
 */
import type { Command } from "commander";

import { CommandError } from "../shell/errors.ts";
import { parseKeyOrEmpty } from "./key-argument.ts";
import {
  addRangeArguments,
  type KeySelection,
  parseKeySelection,
  type RangeFlags,
} from "./range-argument.ts";

export interface ExplicitRangeFlags extends RangeFlags {
  readonly range: boolean;
  readonly yes: boolean;
}

export function addExplicitRangeArguments(command: Command): Command {
  return addRangeArguments(command)
    .option("--range", "select all keys from <key> up to [range_end]", false)
    .option("-y, --yes", "confirm a range that begins with an empty key", false);
}

/**
 * `unconfirmed` describes a range that begins at the store's first key and lacks `-y`. It is null
 * for any other selection.
 * @throws CommandError `usage`.
 */
export function parseExplicitSelection(
  keyText: string,
  endText: string | undefined,
  flags: ExplicitRangeFlags,
): KeySelection & { readonly unconfirmed: string | null } {
  const selection = parseKeySelection(keyText, endText, flags);
  if (flags.range && endText === undefined) {
    throw new CommandError("usage", "--range needs a first key and an end");
  }
  if (!flags.range && endText !== undefined) {
    throw new CommandError("usage", "give one key, or with --range the two ends of a range", {
      try: [
        "name each key in a command of its own, and quote a key that has a space",
        "add --range   (selects all keys from the first up to the second)",
      ],
    });
  }
  const needsYes = selection.kind === "range" && !flags.yes;
  return {
    ...selection,
    unconfirmed: needsYes ? describeUnbounded(keyText, endText, flags) : null,
  };
}

/** As in etcd, one NUL byte is the lowest key, and as an end it means none. */
function describeUnbounded(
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
