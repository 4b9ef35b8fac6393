import * as fc from "fast-check";
import { countValues, KEYS, KINDS, SCALARS, type Shape } from "./shapes-machine.ts";

const oneKeyOf = <Key extends string>(table: Record<Key, unknown>): fc.Arbitrary<Key> =>
  fc.constantFrom(...(Object.keys(table) as Key[]));

const containersOf = (item: fc.Arbitrary<Shape>, sizes: number[]): fc.Arbitrary<Shape> =>
  fc.record({
    kind: oneKeyOf(KINDS),
    size: fc.constantFrom(...sizes),
    keys: oneKeyOf(KEYS),
    item,
    history: fc.constantFrom("whole", "grown", "shrunk"),
  });

export async function generateShapes(count: number, seed: number): Promise<Shape[]> {
  // Digits encode shortest, so they show a container's own cost.
  const scalars = fc.oneof(fc.constant("digit"), oneKeyOf({ ...SCALARS, shared: 0, cycle: 0 }));
  const tiny = containersOf(scalars, [0, 1, 1, 2, 3]);
  // Just beyond the sizes at which arrays and tables double, or change their layout.
  const long = containersOf(scalars, [5, 9, 17, 33, 65, 129, 257, 513, 1025]);
  const nested = containersOf(fc.oneof(tiny, containersOf(tiny, [1, 2])), [1, 1, 2, 9]);
  const shapes = fc.oneof(oneKeyOf(SCALARS), tiny, tiny, long, long, nested, nested);
  const samples = await fc.sample<Shape>(shapes, {
    numRuns: 3 * count,
    seed,
    plugins: [fc.unbiased()],
  });
  // An item that shrinks to a sliver takes minutes to fill a state with.
  const quick = samples.filter((shape) => countValues(shape) <= 12 * countValues(shape, true));
  return [...new Map(quick.map((shape) => [describeShape(shape), shape])).values()].slice(0, count);
}

export function describeShape(shape: Shape): string {
  if (typeof shape === "string") return shape;
  const { kind, size, keys, item, history } = shape;
  const entry = { array: describeShape(item), set: keys }[kind as string];
  if (size === 0) return `${history} ${kind} of 0`;
  return `${history} ${kind} of ${size} × (${entry ?? `${keys}: ${describeShape(item)}`})`;
}
