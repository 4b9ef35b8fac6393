import type { LeanRoot } from "../object-state/effects.ts";
import type { NextTimer, TimerList } from "../messages/call-batch.ts";
import { copyLeaf } from "../object-state/stored-objects.ts";
import { findTimer, timersOf } from "./stored-timer.ts";

/** The leader runs one list at a time, so this bounds the timers in flight. */
const LISTED_MAX = 128;
/** How many obsolete items a small heap may have before it is built anew. */
const SPARE_ITEMS = 1024;

/**
 * Timers that have set one another for times that were already due. Only the leader's memory has
 * this, because the log has the times that follow from it.
 */
export interface TimerChain {
  /** The latest time that one of them has asked for. */
  readonly reachedMs: number;
  /** How many have been set since, without getting further. */
  readonly stallCount: number;
  /** The least by which one of them was overdue when it was set. */
  readonly lagMs: number;
  /** How many have been set since, without gaining on the clock. */
  readonly lagCount: number;
}

/** The first timer's own time does not count, because it may begin steps that lie further back. */
const NEW_CHAIN: TimerChain = { reachedMs: -Infinity, stallCount: 0, lagMs: Infinity, lagCount: 0 };

interface Item {
  readonly atMs: number;
  /** Of two timers with the same time, the one that was set first runs first. */
  readonly serial: number;
  readonly id: string;
  readonly chain: TimerChain | undefined;
}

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

  /** Call when the state has changed by anything but this draft's own commands. */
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
    for (const id of timers?.keys() ?? []) {
      this.update(root, id as string, this.#items.get(id as string)?.chain);
    }
  }

  /** Call for each timer that a command has set or removed, once its effects are applied. */
  update(root: LeanRoot, id: string, chain: TimerChain | undefined): void {
    if (this.#heap === null) return;
    const timer = findTimer(root, id);
    if (timer === undefined) {
      this.#items.delete(id);
    } else {
      const item: Item = { atMs: timer.atMs, serial: this.#serial, id, chain };
      this.#serial += 1;
      this.#items.set(id, item);
      insert(this.#heap, item);
    }
    if (timer !== undefined && timer.failureCount > 0) this.#postponedIds.add(id);
    else this.#postponedIds.delete(id);
  }

  chainOf({ id }: NextTimer): TimerChain {
    return this.#items.get(id)?.chain ?? NEW_CHAIN;
  }

  /** A timer's command may have set one that is due before the others of its list. */
  isFirst(id: string): boolean {
    return this.#first()?.id === id;
  }

  /** The index must be prepared. */
  list(root: LeanRoot, nowMs: number): TimerList {
    const heap = this.#heap ?? [];
    const items: Item[] = [];
    // A heap shows only its top, so the listed items are taken out, and then put back.
    while (items.length < LISTED_MAX) {
      const top = this.#first();
      if (top === undefined) break;
      // The first one is listed even if it is not due, because the leader waits for it.
      if (items.length > 0 && top.atMs > nowMs) break;
      items.push(top);
      removeTop(heap);
    }
    for (const item of items) insert(heap, item);
    const next = items.map(({ id, atMs }) => ({ id, atMs, name: findTimer(root, id)?.name ?? "" }));
    return { count: this.#items.size, postponedCount: this.#postponedIds.size, next };
  }

  #first(): Item | undefined {
    const heap = this.#heap ?? [];
    while (heap[0] !== undefined && this.#items.get(heap[0].id) !== heap[0]) removeTop(heap);
    return heap[0];
  }
}

/** The call of a listed timer. Null if it has been cancelled or changed since. */
export function callOfTimer(root: LeanRoot, { id, atMs, name }: NextTimer): Uint8Array | null {
  const timer = findTimer(root, id);
  if (timer?.atMs !== atMs || timer.name !== name) return null;
  return Buffer.concat([Buffer.from(name), copyLeaf(timer.input) as Uint8Array]);
}

function isBefore(a: Item, b: Item): boolean {
  return a.atMs === b.atMs ? a.serial < b.serial : a.atMs < b.atMs;
}

function insert(heap: Item[], item: Item): void {
  let at = heap.length;
  while (at > 0) {
    const parent = (at - 1) >> 1;
    if (!isBefore(item, heap[parent] as Item)) break;
    heap[at] = heap[parent] as Item;
    at = parent;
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
