/**
 * Effects are the changes that one command made to a state machine's state. Logs and snapshots
 * contain them, so their meaning must never change.
 *
 * They are a list of cells (see value-cells.ts): `count | count cells of paths | cells of patches`.
 * - Objects have no lasting ids. The root is object 0, and each pair `parent, key` of the paths
 *   numbers one more object of the state as it was before the command.
 * - Among the patches, the cell `[n]` stands for object n. So an object that moves, or that is in
 *   two places, stays one object.
 */
import {
  flatten,
  type FlattenOptions,
  type LeanObject,
  packCells,
  packData,
  unflatten,
  type UnflattenOptions,
  unpackCells,
  unpackData,
} from "@quorate/wire";
import { type EncodedState, NO_EFFECTS } from "../../kv/machine/encoded-state.ts";
import { PatchBuffer } from "./patch-buffer.ts";
import type { Patch } from "./patches.ts";
import { splitRecords } from "../../kv/encoding/records.ts";

/** The state, and the top-level fields that any version of the module has declared. */
export type Root = [fields: string[], state: Record<string, unknown>];

/** A {@link Root} as a member holds it. */
export type LeanRoot = [fields: string[], state: LeanObject];

/** Where an object of the state was read. Only the root has no parent. */
export interface Place {
  readonly parent: Place | null;
  readonly key: unknown;
}

export const ROOT_PLACE: Place = { parent: null, key: undefined };
export const LEAN: UnflattenOptions = { isLean: true };

/** A buffer keeps its targets alive, even those that later commands have removed. */
const BUFFERED_MAX_BYTES = 512 * 1024;
const ID = Symbol("id");

/**
 * @param places Finds the objects that are already in the state. All others are copied.
 * @throws TypeError if a patch stores something other than plain data.
 */
export function encodeEffects(
  patches: readonly Patch[],
  places: NonNullable<FlattenOptions["originals"]>,
): Uint8Array {
  if (patches.length === 0) return NO_EFFECTS;
  const paths: unknown[] = [];
  const numbers = new Map<Place | null, number>();
  const numberOf = (place: Place): number => {
    // A path refers to its parent's number, so the ancestors get theirs first.
    const unnumbered: Place[] = [];
    for (let at = place; at.parent !== null && !numbers.has(at); at = at.parent) {
      unnumbered.push(at);
    }
    for (const at of unnumbered.toReversed()) {
      paths.push(numbers.get(at.parent) ?? 0, at.key);
      numbers.set(at, numbers.size + 1);
    }
    return numbers.get(place) ?? 0;
  };
  const patchCells = flatten(patches, { originals: places, keepsOriginal: () => true }).map(
    (cell) => (typeof cell === "function" ? [numberOf((cell as () => Place)())] : cell),
  );
  const pathCells = flatten(paths, { isChecked: true });
  // Spreading is twenty times slower in a thread whose built-ins are frozen.
  return packCells(([pathCells.length] as unknown[]).concat(pathCells, patchCells));
}

/** Applies the effects of consecutive commands. */
export function applyEffects(
  root: LeanRoot,
  commands: Iterable<Uint8Array>,
  options: UnflattenOptions = LEAN,
): void {
  let buffer = new PatchBuffer();
  let bufferedBytes = 0;
  for (const effects of commands) {
    applyCommand(root, effects, buffer, options);
    bufferedBytes += effects.length;
    if (bufferedBytes < BUFFERED_MAX_BYTES) continue;
    buffer.flush();
    buffer = new PatchBuffer();
    bufferedBytes = 0;
  }
  buffer.flush();
}

/** Decodes all of `effects` before it changes anything. */
function applyCommand(
  root: LeanRoot,
  effects: Uint8Array,
  buffer: PatchBuffer,
  options: UnflattenOptions,
): void {
  if (effects.length === 0) return;
  const cells = unpackCells(effects);
  const pathsEnd = 1 + (cells[0] as number);
  const paths = unflatten(cells.slice(1, pathsEnd)) as unknown[];
  const objects: unknown[] = [root];
  for (let at = 0; at < paths.length; at += 2) {
    objects.push(
      buffer.valueAt(objects[paths[at] as number] as LeanObject | unknown[], paths[at + 1]),
    );
  }
  const resolve = (cell: unknown): unknown =>
    Array.isArray(cell) && cell.length === 1 ? () => objects[cell[0] as number] : cell;
  const patches = unflatten(cells.slice(pathsEnd).map(resolve), undefined, options) as Patch[];
  for (const patch of patches) buffer.apply(patch);
}

/** Returns an image that includes the effects. */
export function mergeState({ image, effects }: EncodedState): Uint8Array {
  // A Map of all objects could take more memory than they do. An object can be in two places only
  // if a cell has referred to it, so just those get a number, as a property.
  const options = {
    isLean: true,
    onReference: (object: object) => Reflect.set(object, ID, undefined),
  };
  const ids = {
    get: (object: { [ID]?: number }) => object[ID],
    set: (object: object, id: number) => ID in object && Reflect.set(object, ID, id),
  };
  const root = unpackData(image, options) as LeanRoot;
  applyEffects(root, splitRecords(effects), options);
  return packData(root, { isChecked: true, ids });
}

export function decodeState(state: EncodedState): Root {
  return unpackData(mergeState(state)) as Root;
}
