import type { Keys } from "@quorate/client/lib";
import type { SeededRandom } from "@quorate/wire/random";
import type { KeySpan } from "./access-model.ts";
import { KEYS } from "./access-model.ts";

export function randomKey(random: SeededRandom): KeySpan {
  return { from: random.pick(KEYS), to: "" };
}

export function randomSpan(random: SeededRandom): KeySpan {
  const from = random.pick(KEYS);
  return { from, to: random.pick(["", "\0", ...KEYS.filter((key) => key > from)]) };
}

/** Converts a key range to the client library's `Keys` argument. */
export function toKeys({ from, to }: KeySpan): Keys {
  if (to === "") return from;
  return to === "\0" ? { from } : { from, to };
}
