/*
 * Frozen: this replays the calls that `defineApplication` logged, so its behaviour is part of the
 * data format. New commands run in the node's handlers/, which gives other results for some calls.
 */
import { dataKind, flatten, isScalar, unflatten } from "@quorate/wire";
import { createProxy, type StateAccess } from "./state-proxy.ts";
import { asEntries, UndoLog } from "./undo-log.ts";

/**
 * Gives one call of a command or query handler access to the application's state, and can roll the
 * call's changes back. The cost depends on what the handler touches, not on the state's size.
 *
 * A handler may store an outside object in the state, like `user` in `state.owner = user`. Such an
 * object is called a handler object. At commit, each handler object in the state is replaced with a
 * deep copy. The copy is made by serializing with `flatten` and deserializing with `unflatten`, as
 * for a snapshot. So handlers behave the same on a member that loaded a snapshot and on a member
 * that applied every command.
 */
export class StateTransaction implements StateAccess {
  /** Maps each view (the proxy or copy that the handler gets) to the object behind it. */
  readonly originalByView: Map<unknown, object> = new Map();
  readonly #viewByOriginal = new Map<unknown, object>();
  /**
   * The objects from outside the state that the handler has stored in the state. They are copied
   * only at commit, because the handler may still change them.
   */
  readonly #handlerObjects = new Set<unknown>();
  /**
   * The keys and array ranges that may now hold handler objects. `commit` looks only in these
   * places.
   */
  readonly #writtenKeys: [container: object, key: unknown][] = [];
  readonly #writtenRanges = new Map<unknown[], [start: number, end: number]>();
  readonly #undo = new UndoLog();
  /**
   * Undo logs for changes to handler objects. A handler object may be a module-level constant, such
   * as a default value, and the next call must find it unchanged. So these changes are undone even
   * after a commit. The state is unaffected, because it has its own copies by then.
   */
  readonly #handlerObjectUndos: UndoLog[] = [];
  #mode: "command" | "query" | "closed";

  constructor(mode: "command" | "query") {
    this.#mode = mode;
  }

  view(value: unknown): unknown {
    if (isScalar(value)) return value;
    if (this.#handlerObjects.has(value)) return this.#viewHandlerObject(value);
    let view = this.#viewByOriginal.get(value);
    if (view === undefined) {
      // Dates and byte arrays are copied instead of proxied, because native code does not accept a
      // proxy for them.
      view = isDateOrBytes(value)
        ? (unflatten(flatten(value)) as object)
        : createProxy(value as object, this);
      this.#viewByOriginal.set(value, view);
      this.originalByView.set(view, value as object);
    }
    return view;
  }

  original(value: unknown): unknown {
    return this.originalByView.get(value) ?? value;
  }

  set(container: object, key: unknown, value: unknown): void {
    this.#requireWritable().set(container, key, this.#unwrapOrTrackHandlerObject(value));
    if (this.#handlerObjects.has(this.original(value))) this.#writtenKeys.push([container, key]);
  }

  delete(container: object, key: unknown): boolean {
    return this.#requireWritable().delete(container, key);
  }

  splice(array: unknown[], start: number, count: number, items: readonly unknown[]): unknown[] {
    const removed = this.#requireWritable().splice(
      array,
      start,
      count,
      items.map((item) => this.#unwrapOrTrackHandlerObject(item)),
    );
    // This splice may have moved items that were written earlier. Widen the recorded index range so
    // that it covers both those items and the new ones.
    let [from, to] = this.#writtenRanges.get(array) ?? [Infinity, -Infinity];
    [from, to] = [Math.max(0, from - removed.length), to + items.length];
    if (items.length > 0) [from, to] = [Math.min(from, start), Math.max(to, start + items.length)];
    this.#writtenRanges.set(array, [from, to]);
    return removed.map((item) => this.view(item));
  }

  /**
   * Writes changed dates and byte arrays back to the state, and forbids further changes. A rollback
   * is still possible. @throws TypeError
   */
  writeBackAndClose(): void {
    for (const [view, original] of this.originalByView) {
      if (isDateOrBytes(original) && isDateOrBytes(view) && !hasSameContents(original, view)) {
        this.#requireWritable().overwrite(original, view);
      }
    }
    this.#mode = "closed";
  }

  rollBack(): void {
    this.#mode = "closed";
    this.#undo.rollBack();
    this.#restoreHandlerObjects();
  }

  /**
   * Replaces the handler's objects in the state with copies.
   * @throws TypeError if one cannot be copied. A rollback is then still possible.
   */
  commit(): void {
    if (this.#handlerObjects.size === 0) return;
    for (const [array, [start, end]] of this.#writtenRanges) {
      for (let index = start; index < Math.min(end, array.length); index += 1) {
        if (this.#handlerObjects.has(array[index])) this.#writtenKeys.push([array, index]);
      }
    }
    const handlerObjectsByContainer = new Map<object, Map<unknown, unknown>>();
    for (const [container, key] of this.#writtenKeys) {
      const value = asEntries(container).get(key);
      if (!this.#handlerObjects.has(value)) continue;
      handlerObjectsByContainer.set(
        container,
        (handlerObjectsByContainer.get(container) ?? new Map<unknown, unknown>()).set(key, value),
      );
    }
    // Copy all the handler's objects in one pass, so that an object that is stored in two places
    // remains one object.
    const flattened = flatten([...handlerObjectsByContainer.values()], {
      originals: this.originalByView,
      keepsOriginal: (original) => !this.#handlerObjects.has(original),
    });
    const copies = unflatten(flattened) as Map<unknown, unknown>[];
    for (const [index, container] of [...handlerObjectsByContainer.keys()].entries()) {
      for (const [key, copy] of copies[index] ?? []) asEntries(container).set(key, copy);
    }
    this.#restoreHandlerObjects();
  }

  #viewHandlerObject(value: unknown): unknown {
    if (typeof value !== "object" || value === null || this.originalByView.has(value)) return value;
    if (dataKind(value) === null) return value;
    const existingView = this.#viewByOriginal.get(value);
    if (existingView !== undefined) return existingView;
    const undo = new UndoLog();
    this.#handlerObjectUndos.push(undo);
    this.#handlerObjects.add(value);
    const view = isDateOrBytes(value) ? value : createProxy(value, this.#handlerObjectAccess(undo));
    this.#viewByOriginal.set(value, view);
    // A Date or a byte array has no proxy to intercept changes, so save its contents for the undo
    // now.
    if (isDateOrBytes(value)) undo.overwrite(value, value);
    else this.originalByView.set(view, value);
    return view;
  }

  /**
   * Implements reads and writes for the proxy of a handler object. Unlike {@link set}, these writes
   * store a view without unwrapping it.
   *
   * For example, a handler runs `state.owner = user` and then `state.owner.team = state.teams[0]`.
   * If the real team object were stored, the handler could change it through `user.team`, bypassing
   * the proxies and the undo log.
   */
  #handlerObjectAccess(undo: UndoLog): StateAccess {
    return {
      view: (value) => this.#viewHandlerObject(value),
      original: (value) => this.original(value),
      set: (...change) => this.#requireWritable(undo).set(...change),
      delete: (...change) => this.#requireWritable(undo).delete(...change),
      splice: (...change) =>
        this.#requireWritable(undo)
          .splice(...change)
          .map((item) => this.#viewHandlerObject(item)),
    };
  }

  #restoreHandlerObjects(): void {
    for (const undo of this.#handlerObjectUndos.toReversed()) {
      try {
        undo.rollBack();
      } catch {
        // The object has been frozen, so it cannot be restored. That is harmless, because the state
        // no longer refers to it.
      }
    }
  }

  #unwrapOrTrackHandlerObject(value: unknown): unknown {
    const original = this.originalByView.get(value);
    if (original === undefined && !isScalar(value)) this.#handlerObjects.add(value);
    return original ?? value;
  }

  /**
   * Returns `undo`, which makes changes and records them for a rollback.
   * @throws TypeError in a query, or after the handler has returned.
   */
  #requireWritable(undo = this.#undo): UndoLog {
    if (this.#mode === "command") return undo;
    const who = this.#mode === "query" ? "a query" : "a handler that has returned";
    throw new TypeError(`${who} must not change the state`);
  }
}

function isDateOrBytes(value: unknown): value is Date | Uint8Array {
  return value instanceof Date || ArrayBuffer.isView(value);
}

function hasSameContents(a: Date | Uint8Array, b: Date | Uint8Array): boolean {
  return a instanceof Date
    ? Object.is(Number(a), Number(b))
    : Buffer.compare(a, b as Uint8Array) === 0;
}
