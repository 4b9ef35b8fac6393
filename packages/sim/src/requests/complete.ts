/*
 * Helpers for the random request generators. The types cause a compile error if a generator omits a
 * field or a variant.
 */
import type { ClientRequest } from "@quorate/wire";
import type { SeededRandom } from "@quorate/wire/random";

export type RequestType = ClientRequest["type"];
export type RequestOf<T extends RequestType> = Extract<ClientRequest, { readonly type: T }>;

/** `T` with every field required, at any depth. To omit an optional field, set it to `undefined`. */
export type Complete<T> = T extends Uint8Array
  ? T
  : T extends readonly (infer Item)[]
    ? readonly Complete<Item>[]
    : T extends object
      ? { readonly [K in keyof Required<T>]: Complete<T[K]> }
      : T;

/** The fields of a request, apart from the two that all requests have. */
export type FieldsOf<T extends RequestType> = Complete<Omit<RequestOf<T>, "type" | "requestId">>;

/** Picks a random member of a string union. The type requires a weight for each member. */
export function pickWeighted<Variant extends string>(
  random: SeededRandom,
  weights: Readonly<Record<Variant, number>>,
): Variant {
  const variants = Object.keys(weights) as Variant[];
  let remainingWeight =
    random.unit() * variants.reduce((sum, variant) => sum + weights[variant], 0);
  return (
    variants.find((variant) => (remainingWeight -= weights[variant]) < 0) ?? random.pick(variants)
  );
}

/** Generates a list of random length, from 0 to `max`, by calling `draw` for each item. */
export function drawList<Item>(random: SeededRandom, max: number, draw: () => Item): Item[] {
  return Array.from({ length: random.below(max + 1) }, draw);
}
