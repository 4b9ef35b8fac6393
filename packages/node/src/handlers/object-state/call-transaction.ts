import {
  encodeTypedCall,
  encodeTypedReply,
  type FlattenOptions,
  isScalar,
  leafText,
  LeanObject,
} from "@quorate/wire";
import { ArrayOverlay } from "./array-overlay.ts";
import { encodeEffects, type Place } from "./effects.ts";
import { NO_EFFECTS } from "../../kv/machine/encoded-state.ts";
import { CollectionOverlay, ObjectOverlay } from "./keyed-overlay.ts";
import type { Overlay, OverlayOwner } from "./overlay.ts";
import { itemsOf, type Leaf } from "./patches.ts";
import { SlotIndex } from "./slot-index.ts";
import { copyLeaf, StoredObjects } from "./stored-objects.ts";
import { weigh } from "./weigh.ts";

/**
 * One call's access to the state. Its changes go to overlays, and the state changes only when their
 * encoded effects are applied. So a failed call has nothing to undo, and the leader's draft cannot
 * differ from what the log says.
 */
export class CallTransaction implements OverlayOwner {
  isReadOnly = false;
  /** Growth that is not the handler's. */
  excusedBytes = 0;
  /** Growth outside the state that counts against its limit. */
  chargedBytes = 0;
  readonly index: SlotIndex = new SlotIndex();
  /** Each overlay, by its base and by its view. */
  readonly #overlays = new Map<unknown, Overlay>();
  readonly #changed = new Set<Overlay>();
  readonly #leaves: Overlay[] = [];
  #stored: StoredObjects | undefined;
  #isClosed = false;

  /** An object has one view in a call, so that `===` holds between two reads of it. */
  view(value: unknown, parent: Place | null = null, key?: unknown): unknown {
    if (typeof value !== "object" || value === null) return value;
    let overlay = this.#overlays.get(value);
    if (overlay === undefined) {
      overlay = this.#createOverlay(value, parent, key);
      this.#overlays.set(value, overlay);
      this.#overlays.set(overlay.view, overlay);
    }
    return overlay.view;
  }

  beforeRead(): void {
    if (this.#isClosed) throw new TypeError("the state was used after its handler had returned");
  }

  beforeWrite(overlay: Overlay, stored?: unknown): void {
    this.beforeRead();
    if (this.isReadOnly) throw new TypeError("a query must not change the state");
    this.#changed.add(overlay);
    if (typeof stored !== "object" || stored === null) return;
    this.#stored ??= new StoredObjects((value) => this.#overlays.has(value));
    this.#stored.add(stored);
  }

  /** Call when the handler has returned. No proxy has seen the changes to dates and bytes. */
  collectLeaves(): void {
    for (const leaf of this.#leaves) {
      if ((leaf.base as LeanObject)[0] !== leafText(leaf.view as Leaf)) this.beforeWrite(leaf);
    }
  }

  /** @throws TypeError if the result is not plain data. */
  encodeReply(result: unknown): Uint8Array {
    return encodeTypedReply("ok", result, isScalar(result) ? undefined : this.#withChanges());
  }

  /** @throws TypeError if the input is not plain data. It may be a part of the state. */
  encodeCall(name: string, input: unknown): Uint8Array {
    return encodeTypedCall(name, input, this.#withChanges());
  }

  /** @throws TypeError if the handler has stored something other than plain data. */
  encodeEffects(): Uint8Array {
    if (this.#changed.size === 0) return NO_EFFECTS;
    const patches = [...this.#changed].flatMap((overlay) => overlay.patches());
    return encodeEffects(patches, this.#overlays);
  }

  /**
   * How much more the call stores than it removes, or `minBytes` if that is more.
   *
   * Nothing shows whether a removed object is still elsewhere in the state, so it counts in full if
   * `freesObjects` is set. Storing an object of the state counts only the reference, because in a
   * graph it may reach the whole state.
   */
  growthBytes(minBytes: number, freesObjects: boolean): number {
    const changed = [...this.#changed];
    const shared = new Set<object>();
    const stored = changed.flatMap((overlay) => overlay.patches()).flatMap(itemsOf);
    const storedBytes = weigh(stored, (object) => {
      const base = this.#overlays.get(object)?.base;
      if (base === undefined) return object;
      shared.add(base);
      return null;
    });
    const addedBytes = storedBytes + this.chargedBytes - this.excusedBytes;
    const dropped = changed.flatMap((overlay) => overlay.dropped());
    const droppedBytes = weigh(
      dropped,
      (object) => (freesObjects && !shared.has(object) ? object : null),
      addedBytes - minBytes,
    );
    return Math.max(minBytes, addedBytes - droppedBytes);
  }

  /** From here on every view throws, because a later call's state is not the one that it shows. */
  close(): void {
    this.#stored?.restore();
    this.#isClosed = true;
  }

  /** Makes `flatten` see the state as the handler left it. */
  #withChanges(): FlattenOptions {
    const copies = new Map<Overlay, object>();
    const get = (value: unknown): object | undefined => {
      const overlay = this.#overlays.get(value);
      // A date or bytes may have changed unseen, and its view is always current.
      if (overlay?.base instanceof LeanObject && overlay.base.isLeaf) return overlay.view as object;
      if (overlay === undefined || !this.#changed.has(overlay)) return overlay?.base;
      if (!copies.has(overlay)) copies.set(overlay, overlay.copy());
      return copies.get(overlay);
    };
    return { originals: { get } };
  }

  #createOverlay(base: object, parent: Place | null, key: unknown): Overlay {
    if (!(base instanceof LeanObject)) {
      return new ArrayOverlay(this, base as unknown[], parent, key);
    }
    if (base.isCollection) return new CollectionOverlay(this, base, parent, key);
    if (!base.isLeaf) return new ObjectOverlay(this, base, parent, key);
    // Native code accepts no proxy for a Date or for bytes, so the handler gets a copy.
    const view = copyLeaf(base);
    const leaf: Overlay = {
      base,
      view,
      parent,
      key,
      patches: () => [[base, copyLeaf(view)]],
      dropped: () => [],
      copy: () => view,
    };
    this.#leaves.push(leaf);
    return leaf;
  }
}
