import type { Keys } from "@quorate/client/lib";
import type { SeededRandom } from "@quorate/wire/random";
import type { Span } from "./access-model.ts";
import { KEYS } from "./access-model.ts";

export function drawKey(random: SeededRandom): Span {
  return { from: random.pick(KEYS), to: "" };
}

export function drawSpan(random: SeededRandom): Span {
  const from = random.pick(KEYS);
  return { from, to: random.pick(["", "\0", ...KEYS.filter((key) => key > from)]) };
}

/** The span as the client library takes it. */
export function toKeys({ from, to }: Span): Keys {
  if (to === "") return from;
  return to === "\0" ? { from } : { from, to };
}
