import type { Keys } from "@quorate/client/lib";
import type { Command } from "commander";

import { CommandError } from "../shell/errors.ts";
import { addKeyArgument, parseKeyOrEmpty, type KeyFlags, parseKey } from "./key-argument.ts";

export interface RangeFlags extends KeyFlags {
  readonly prefix: boolean;
  readonly fromKey: boolean;
}

/** The keys that a command selects: a single key or a range. */
export type KeySelection =
  | { readonly kind: "key"; readonly keys: Uint8Array }
  | { readonly kind: "range"; readonly keys: Keys };

/** Adds etcdctl's `<key> [range_end]`, and the flags that turn the key into a range. */
export function addRangeArguments(command: Command): Command {
  return addKeyArgument(command)
    .argument("[range_end]", "end of the range (exclusive)")
    .option("--prefix", "select all keys that begin with <key>", false)
    .option("--from-key", "select <key> and all keys after it", false);
}

/** @throws CommandError `usage`. */
export function parseKeySelection(
  keyText: string,
  endText: string | undefined,
  flags: RangeFlags,
): KeySelection {
  const { prefix, fromKey } = flags;
  const given = [
    ...(prefix ? ["--prefix"] : []),
    ...(fromKey ? ["--from-key"] : []),
    ...(endText === undefined ? [] : ["a range_end"]),
  ];
  if (given.length > 1) {
    throw new CommandError("usage", `${given.join(" and ")} cannot be combined`, {
      try: ["quorate get users/ --prefix", "quorate get a m"],
    });
  }
  // As in etcdctl, an empty key with --prefix or --from-key selects the whole store.
  if (prefix) return { kind: "range", keys: { prefix: parseKeyOrEmpty(keyText, flags) } };
  if (fromKey) return { kind: "range", keys: { from: parseKeyOrEmpty(keyText, flags) } };
  if (endText === undefined) return { kind: "key", keys: parseKey(keyText, flags) };
  const from = parseKeyOrEmpty(keyText, flags);
  return { kind: "range", keys: { from, to: parseKey(endText, flags) } };
}
