import type { LeanObject } from "@quorate/wire";
import type { LeanRoot } from "./effects.ts";
import type { NextTimer, TimerList } from "./handler-runner.ts";
import { copyLeaf } from "./stored-objects.ts";

/**
 * The root's item that holds a Map of the timers by id, once there has been one. Item 2 is taken: it
 * is `true` in a state that began as the module's initial one.
 */
export const TIMERS_AT = 3;
/** Logs and snapshots contain this. `input` is what follows the name in the command's call. */
export type StoredTimer = [atMs: number, failureCount: number, name: string, input: Uint8Array];

/** The leader runs one list at a time, so this bounds the timers in flight. */
const LISTED_MAX = 128;
/** How many obsolete items a small heap may have before it is built anew. */
const SPARE_ITEMS = 1024;

type Item = readonly [atMs: number, id: string];

/**
 * Finds the earliest timers of a draft. The state holds only their Map, so that a timer's effects
 * are small. This heap is derived from it, and only a leader has one. Cancelled timers stay in the
 * heap until they reach its top.
 */
export class TimerIndex {
  #heap: Item[] | null = null;
  readonly #postponedIds = new Set<string>();

  /** Call when the state has changed by anything but this host's own commands. */
  invalidate(): void {
    this.#heap = null;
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
    if (timer !== undefined) insert(this.#heap, [timer[0], id]);
    if (timer !== undefined && timer[1] > 0) this.#postponedIds.add(id);
    else this.#postponedIds.delete(id);
  }

  /** The index must be prepared. */
  list(root: LeanRoot, nowMs: number): TimerList {
    const heap = this.#heap ?? [];
    const next = new Map<string, NextTimer>();
    for (let top; (top = heap[0]) !== undefined && next.size < LISTED_MAX; removeTop(heap)) {
      const [atMs, id] = top;
      if (next.size > 0 && atMs > nowMs) break;
      const timer = findTimer(root, id);
      if (timer?.[0] === atMs) next.set(id, { id, atMs, name: timer[2] });
    }
    for (const { atMs, id } of next.values()) insert(heap, [atMs, id]);
    const count = timersOf(root)?.size ?? 0;
    return { count, postponedCount: this.#postponedIds.size, next: [...next.values()] };
  }
}

/** The call of a listed timer. Null if it has been cancelled or replaced since. */
export function callOfTimer(root: LeanRoot, { id, atMs, name }: NextTimer): Uint8Array | null {
  const timer = findTimer(root, id);
  if (timer?.[0] !== atMs || timer[2] !== name) return null;
  return Buffer.concat([Buffer.from(name), copyLeaf(timer[3]) as Uint8Array]);
}

function findTimer(root: LeanRoot, id: string): StoredTimer | undefined {
  return timersOf(root)?.get(id) as StoredTimer | undefined;
}

function timersOf(root: LeanRoot): LeanObject | undefined {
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
