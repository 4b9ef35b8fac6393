/** A state machine that holds many items of any shape. It loads nothing, because daemons under a memory limit run it. */
import type { defineStateMachine } from "@quorate/client/lib";

/** Each takes a number that differs from value to value. */
export const SCALARS = {
  digit: (n: number) => n % 10,
  counter: (n: number) => n % 2000,
  fraction: (n: number) => n + 0.5,
  bigint: (n: number) => BigInt(n % 10),
  letters: (n: number) => (36 + (n % 1000)).toString(36),
  wide: (n: number) => `${n}€`,
  line: (n: number) => `€${String(n).padEnd(40)}`,
  epoch: () => new Date(0),
  date: (n: number) => new Date(1.8e12 + n),
  noBytes: () => new Uint8Array(0),
  buffer: (n: number) => Buffer.of(n),
};

/** Each gives distinct keys for the positions `at` of one container. */
export const KEYS = {
  index: (at: number) => at,
  signed: (at: number) => at - 32,
  sparse: (at: number, n: number) => (n % 100) + 7 * at,
  mixed: (at: number) => (at < 40 ? String.fromCodePoint(48 + at) : at - 72),
  field: (at: number) => `f${at}`,
  // The order differs from container to container.
  letter: (at: number, n: number) =>
    String.fromCodePoint(35 + (at < 89 ? (at * (1 + (n % 88)) + n) % 89 : at)),
};

export const KINDS = {
  array: () => [],
  object: () => ({}),
  dictionary: () => Object.create(null) as object,
  map: () => new Map(),
  set: () => new Set(),
};

interface Container {
  readonly kind: keyof typeof KINDS;
  readonly size: number;
  readonly keys: keyof typeof KEYS;
  readonly item: Shape;
  /** A later command brings it to its size, from nothing or from four times as much. */
  readonly history: "whole" | "grown" | "shrunk";
}

/** `shared` is one object that all items refer to, and `cycle` the container that holds it. */
export type Shape = keyof typeof SCALARS | "shared" | "cycle" | Container;

/** About how many values an item has at its largest, or in the end. */
export function countValues(shape: Shape, isFinished = false): number {
  if (typeof shape === "string") return 1;
  const size = Math.max(shape.size, isFinished ? 0 : firstSize(shape));
  return 1 + size * countValues(shape.item, isFinished);
}

const firstSize = ({ size, history }: Container): number =>
  ({ whole: size, grown: 0, shrunk: 4 * size + 4 })[history];

interface Context {
  readonly shared: object;
  readonly n: number;
}

function create(shape: Shape, context: Context, parent: object, n: number): unknown {
  if (shape === "shared") return context.shared;
  if (shape === "cycle") return parent;
  if (typeof shape === "string") return SCALARS[shape](n);
  const container = KINDS[shape.kind]();
  for (let at = 0; at < firstSize(shape); at++) add(container, shape, context, at);
  return container;
}

function add(container: object, shape: Container, context: Context, at: number): void {
  const key = shape.kind === "array" ? at : KEYS[shape.keys](at, context.n);
  if (container instanceof Set) return void container.add(key);
  const value = create(shape.item, context, container, context.n + at);
  if (container instanceof Map) container.set(key, value);
  else Reflect.set(container, key, value);
}

/** Grows and shrinks an item's containers to their sizes. */
function finish(container: object, shape: Shape, context: Context): void {
  if (typeof shape === "string") return;
  const { kind, size, keys, item } = shape;
  for (let at = firstSize(shape); at < size; at++) add(container, shape, context, at);
  for (let at = firstSize(shape) - 1; at >= size; at--) {
    const key = KEYS[keys](at, context.n);
    if (Array.isArray(container)) container.pop();
    else if (container instanceof Map || container instanceof Set) container.delete(key);
    else Reflect.deleteProperty(container, key);
  }
  if (kind === "set" || typeof item === "string") return;
  const children = container instanceof Map ? container.values() : Object.values(container);
  for (const child of children) finish(child as object, item, context);
}

const parse = (input: unknown) => input as { shape: Shape; count: number };

export const defineShapes = (define: typeof defineStateMachine) =>
  define({ items: [] as unknown[], finished: 0, shared: {}, note: "" })
    .command("add", parse, ({ items, shared }, { shape, count }) => {
      for (let n = items.length, end = n + count; n < end; n++) {
        items.push(create(shape, { shared, n }, items, n));
      }
      return items.length;
    })
    .command("finish", parse, (state, { shape }) => {
      const { items, shared } = state;
      for (let n = state.finished; n < items.length; n++) {
        finish(items[n] as object, shape, { shared, n });
      }
      state.finished = items.length;
    })
    .command("remove", Number, (state, count) => {
      state.items.length = Math.max(0, state.items.length - count);
      state.finished = Math.min(state.finished, state.items.length);
      return state.items.length;
    })
    .command("note", String, (state, text) => void (state.note = text))
    .query("count", ({ items }) => items.length);
