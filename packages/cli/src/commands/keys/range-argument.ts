import type { Keys } from "@quorate/wire/client";
import type { Command } from "commander";

import { CommandError } from "../../shell/errors.ts";
import type { KeyFlags } from "./key-argument.ts";
import { addKeyArgument, bytesOfKey, keyOf } from "./key-argument.ts";

export interface RangeFlags extends KeyFlags {
  readonly prefix: boolean;
  readonly fromKey: boolean;
}

/** The keys that a command line names: one key, or a range, which may hold none and any number. */
export type NamedKeys =
  | { readonly kind: "key"; readonly keys: Uint8Array }
  | { readonly kind: "range"; readonly keys: Keys };

/** Adds `<key> [range_end]`, as etcdctl has them, and the flags that make a range of one key. */
export function addRangeArguments(command: Command): Command {
  return addKeyArgument(command)
    .argument("[range_end]", "the keys up to this one, without it")
    .option("--prefix", "all keys that begin with this one", false)
    .option("--from-key", "this key and all after it", false);
}

/** @throws CommandError `usage`. */
export function keysOf(keyText: string, endText: string | undefined, flags: RangeFlags): NamedKeys {
  const { prefix, fromKey } = flags;
  const given = [
    ...(prefix ? ["--prefix"] : []),
    ...(fromKey ? ["--from-key"] : []),
    ...(endText === undefined ? [] : ["a range_end"]),
  ];
  if (given.length > 1) {
    throw new CommandError("usage", `${given.join(" and ")}: only one of them can be meant`, {
      try: ["quorate get users/ --prefix", "quorate get a m"],
    });
  }
  // An empty key, with --prefix or --from-key, is how etcdctl names the whole store.
  if (prefix) return { kind: "range", keys: { prefix: bytesOfKey(keyText, flags) } };
  if (fromKey) return { kind: "range", keys: { from: bytesOfKey(keyText, flags) } };
  if (endText === undefined) return { kind: "key", keys: keyOf(keyText, flags) };
  const from = bytesOfKey(keyText, flags);
  return { kind: "range", keys: { from, to: keyOf(endText, flags) } };
}
