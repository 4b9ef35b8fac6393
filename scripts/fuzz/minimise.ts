import { concatBytes } from "./mutations.ts";

const TRIES_MAX = 3000;
const TIME_MAX_MS = 8_000;

type FailureTest = (candidate: Uint8Array) => Promise<boolean>;
/** The candidate is built only while there are tries left. */
type Attempt = (candidate: () => Uint8Array) => Promise<boolean>;

/**
 * Shrinks an input for as long as it still `fails`. It first removes whole parts, then ever shorter
 * runs of bytes, and finally zeroes the bytes that do not matter.
 */
export async function minimise(
  input: Uint8Array,
  fails: FailureTest,
  splitInput?: (input: Uint8Array) => Uint8Array[],
): Promise<Uint8Array> {
  const endMs = performance.now() + TIME_MAX_MS;
  let tries = 0;
  const stillFails: Attempt = async (candidate) =>
    tries++ < TRIES_MAX && performance.now() < endMs && fails(candidate());
  const parts = await shrink(splitInput?.(input) ?? [input], concatBytes, stillFails);
  const toBytes = (bytes: readonly number[]): Uint8Array => Uint8Array.from(bytes);
  const bytes = await shrink([...concatBytes(parts)], toBytes, stillFails);
  for (const [at, byte] of bytes.entries()) {
    if (byte !== 0 && (await stillFails(() => toBytes(bytes.with(at, 0))))) bytes[at] = 0;
  }
  return toBytes(bytes);
}

/**
 * Removes as many of `items` as possible: half of them at a time, then a quarter, and so on down to
 * one.
 */
async function shrink<Item>(
  items: readonly Item[],
  toInput: (items: readonly Item[]) => Uint8Array,
  fails: Attempt,
): Promise<Item[]> {
  let best = [...items];
  for (let run = Math.ceil(best.length / 2); run >= 1; run = run === 1 ? 0 : Math.ceil(run / 2)) {
    for (let at = 0; at < best.length;) {
      const [current, from] = [best, at];
      if (await fails(() => toInput(current.toSpliced(from, run)))) best = best.toSpliced(at, run);
      else at += run;
    }
  }
  return best;
}
