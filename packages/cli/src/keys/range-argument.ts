import { ALL_KEYS, type Keys } from "@quorate/client/lib";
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
  if (given.length === 0) return { kind: "key", keys: parseKey(keyText, flags) };
  const start = parseKeyOrEmpty(keyText, flags);
  const end = endText === undefined ? null : parseKey(endText, flags);
  return { kind: "range", keys: prefix ? keysWithPrefix(start) : keysBetween(start, end) };
}

/** As in etcdctl, an empty prefix selects the whole store. */
export function keysWithPrefix(prefix: Uint8Array): Keys {
  return prefix.length === 0 ? ALL_KEYS : { prefix };
}

/** An empty `from` is the store's first key, and a null `to` its end. */
export function keysBetween(from: Uint8Array, to: Uint8Array | null): Keys {
  if (from.length === 0) return to === null ? ALL_KEYS : { to };
  return to === null ? { from } : { from, to };
}
