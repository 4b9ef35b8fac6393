import { flatten, isScalar, unflatten } from "@quorate/wire";
import { createProxy, type StateAccess } from "./state-proxy.ts";
import { asEntries, UndoLog } from "./undo-log.ts";

/**
 * One handler's access to the state. Its cost follows what the handler touches, not the state's size.
 *
 * Between transactions, the state holds only objects that `unflatten` created and no other code refers
 * to. That is also what a snapshot restores, so no handler can tell whether its member has loaded one.
 */
export class StateTransaction implements StateAccess {
  /** The state's object behind each view. */
  readonly originals: Map<unknown, object> = new Map();
  readonly #views = new Map<unknown, object>();
  /** The handler's own objects in the state. They stay there until it returns, since it may still change them. */
  readonly #foreign = new Set<unknown>();
  /** Where those objects may be. */
  readonly #writtenKeys: [container: object, key: unknown][] = [];
  readonly #writtenRanges = new Map<unknown[], [start: number, end: number]>();
  readonly #undo = new UndoLog();
  #mode: "command" | "query" | "closed";

  constructor(mode: "command" | "query") {
    this.#mode = mode;
  }

  view(value: unknown): unknown {
    if (isScalar(value) || this.#foreign.has(value)) return value;
    let view = this.#views.get(value);
    if (view === undefined) {
      // Native code does not accept a proxy for a date or for bytes.
      view = isLeaf(value)
        ? (unflatten(flatten(value)) as object)
        : createProxy(value as object, this);
      this.#views.set(value, view);
      this.originals.set(view, value as object);
    }
    return view;
  }

  set(container: object, key: unknown, value: unknown): void {
    this.#writer().set(container, key, this.#unwrap(value));
    if (this.#foreign.has(value)) this.#writtenKeys.push([container, key]);
  }

  delete(container: object, key: unknown): boolean {
    return this.#writer().delete(container, key);
  }

  splice(array: unknown[], start: number, count: number, items: readonly unknown[]): unknown[] {
    const removed = this.#writer().splice(
      array,
      start,
      count,
      items.map((item) => this.#unwrap(item)),
    );
    // Items that were written earlier have moved by no more than this.
    let [from, to] = this.#writtenRanges.get(array) ?? [Infinity, -Infinity];
    [from, to] = [Math.max(0, from - removed.length), to + items.length];
    if (items.length > 0) [from, to] = [Math.min(from, start), Math.max(to, start + items.length)];
    this.#writtenRanges.set(array, [from, to]);
    return removed.map((item) => this.view(item));
  }

  /** Ends the handler's changes, which can still be rolled back. @throws TypeError */
  finish(): void {
    for (const [view, original] of this.originals) {
      if (isLeaf(original) && isLeaf(view) && !isSameLeaf(original, view)) {
        this.#writer().overwrite(original, view);
      }
    }
    this.#mode = "closed";
  }

  rollBack(): void {
    this.#mode = "closed";
    this.#undo.rollBack();
  }

  /** Replaces the handler's own objects with copies. @throws TypeError, and can then be rolled back. */
  commit(): void {
    if (this.#foreign.size === 0) return;
    for (const [array, [start, end]] of this.#writtenRanges) {
      for (let at = start; at < Math.min(end, array.length); at += 1) {
        if (this.#foreign.has(array[at])) this.#writtenKeys.push([array, at]);
      }
    }
    const written = new Map<object, Map<unknown, unknown>>();
    for (const [container, key] of this.#writtenKeys) {
      const value = asEntries(container).get(key);
      if (!this.#foreign.has(value)) continue;
      written.set(
        container,
        (written.get(container) ?? new Map<unknown, unknown>()).set(key, value),
      );
    }
    // One copy of them all, so that an object in two places remains one object.
    const cells = flatten([...written.values()], {
      originals: this.originals,
      keepsOriginals: true,
    });
    const copies = unflatten(cells) as Map<unknown, unknown>[];
    for (const [at, container] of [...written.keys()].entries()) {
      for (const [key, copy] of copies[at] ?? []) asEntries(container).set(key, copy);
    }
  }

  #unwrap(value: unknown): unknown {
    const original = this.originals.get(value);
    if (original === undefined && !isScalar(value)) this.#foreign.add(value);
    return original ?? value;
  }

  #writer(): UndoLog {
    if (this.#mode === "command") return this.#undo;
    const who = this.#mode === "query" ? "a query" : "a handler that has returned";
    throw new TypeError(`${who} must not change the state`);
  }
}

function isLeaf(value: unknown): value is Date | Uint8Array {
  return value instanceof Date || ArrayBuffer.isView(value);
}

function isSameLeaf(a: Date | Uint8Array, b: Date | Uint8Array): boolean {
  return a instanceof Date
    ? Object.is(Number(a), Number(b))
    : Buffer.compare(a, b as Uint8Array) === 0;
}
