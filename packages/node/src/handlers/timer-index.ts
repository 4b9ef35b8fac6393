import type { LeanObject } from "@quorate/wire";
import type { LeanRoot } from "./effects.ts";
import type { NextTimer, OpenAttempts, TimerList } from "./handler-runner.ts";
import { copyLeaf } from "./stored-objects.ts";

/**
 * The root's item that holds a Map of the timers by id, once there has been one. Item 2 is taken: it
 * is `true` in a state that began as the module's initial one. The Map is in the order in which the
 * timers were set, which decides between equal times.
 */
export const TIMERS_AT = 3;
/** Logs and snapshots contain this. `input` is what follows the name in the command's call. */
export type StoredTimer = [
  atMs: number,
  failureCount: number,
  name: string,
  input: Uint8Array,
  open?: OpenAttempts,
];

/** The leader runs one list at a time, so this bounds the timers in flight. */
export const LISTED_MAX = 128;
/** How many obsolete items a small heap may have before it is built anew. */
const SPARE_ITEMS = 1024;

type Item = readonly [atMs: number, serial: number, id: string];

/**
 * Finds the earliest timers of a draft. The state holds only their Map, so that a timer's effects
 * are small. This heap is derived from it, and only a leader has one. Cancelled timers stay in the
 * heap until they reach its top.
 */
export class TimerIndex {
  #heap: Item[] | null = null;
  /** By id. Any other item of the heap is obsolete. */
  readonly #items = new Map<string, Item>();
  #serial = 0;
  readonly #postponedIds = new Set<string>();

  /** Call when the state has changed by anything but this host's own commands. */
  invalidate(): void {
    this.#heap = null;
    this.#items.clear();
  }

  /** Call before a leader's batch, where the time that it takes is not charged to a handler. */
  prepare(root: LeanRoot): void {
    const timers = timersOf(root);
    if (this.#heap !== null && this.#heap.length <= 2 * (timers?.size ?? 0) + SPARE_ITEMS) return;
    this.#heap = [];
    this.#postponedIds.clear();
    for (const id of timers?.keys() ?? []) this.update(root, id as string);
  }

  /** Call for each timer that a command has set or removed, once its effects are applied. */
  update(root: LeanRoot, id: string): void {
    if (this.#heap === null) return;
    const timer = findTimer(root, id);
    if (timer === undefined) this.#items.delete(id);
    else {
      const item: Item = [timer[0], this.#serial++, id];
      this.#items.set(id, item);
      insert(this.#heap, item);
    }
    if (timer !== undefined && timer[1] > 0) this.#postponedIds.add(id);
    else this.#postponedIds.delete(id);
  }

  /** A timer's command may have set one that is due before the others of its list. */
  isFirst(id: string): boolean {
    return this.#first()?.[2] === id;
  }

  /** The index must be prepared. */
  list(root: LeanRoot, nowMs: number): TimerList {
    const heap = this.#heap ?? [];
    const items: Item[] = [];
    for (
      let top;
      items.length < LISTED_MAX && (top = this.#first()) !== undefined;
      removeTop(heap)
    ) {
      if (items.length > 0 && top[0] > nowMs) break;
      items.push(top);
    }
    for (const item of items) insert(heap, item);
    const next = items.map(([atMs, , id]): NextTimer => {
      const [, , name, , open] = findTimer(root, id) as StoredTimer;
      return open === undefined ? { id, atMs, name } : { id, atMs, name, open };
    });
    return { count: this.#items.size, postponedCount: this.#postponedIds.size, next };
  }

  #first(): Item | undefined {
    const heap = this.#heap ?? [];
    while (heap[0] !== undefined && this.#items.get(heap[0][2]) !== heap[0]) removeTop(heap);
    return heap[0];
  }
}

/** The call of a listed timer. Null if it has been cancelled or changed since. */
export function callOfTimer(
  root: LeanRoot,
  { id, atMs, name, open }: NextTimer,
): Uint8Array | null {
  const timer = findTimer(root, id);
  if (timer?.[0] !== atMs || timer[2] !== name || timer[4]?.[1] !== open?.[1]) return null;
  return Buffer.concat([Buffer.from(name), copyLeaf(timer[3]) as Uint8Array]);
}

function findTimer(root: LeanRoot, id: string): StoredTimer | undefined {
  return timersOf(root)?.get(id) as StoredTimer | undefined;
}

export function timersOf(root: LeanRoot): LeanObject | undefined {
  return (root as unknown[])[TIMERS_AT] as LeanObject | undefined;
}

function isBefore(a: Item, b: Item): boolean {
  return a[0] === b[0] ? a[1] < b[1] : a[0] < b[0];
}

function insert(heap: Item[], item: Item): void {
  let at = heap.length;
  for (let up; at > 0 && isBefore(item, heap[(up = (at - 1) >> 1)] as Item); at = up) {
    heap[at] = heap[up] as Item;
  }
  heap[at] = item;
}

function removeTop(heap: Item[]): void {
  const last = heap.pop() as Item;
  let at = 0;
  for (let child = 1; child < heap.length; child = 2 * at + 1) {
    const right = heap[child + 1];
    if (right !== undefined && isBefore(right, heap[child] as Item)) child += 1;
    if (!isBefore(heap[child] as Item, last)) break;
    heap[at] = heap[child] as Item;
    at = child;
  }
  if (at < heap.length) heap[at] = last;
}
