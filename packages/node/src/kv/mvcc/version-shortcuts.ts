import { countWhile } from "../primitives/binary-search.ts";
import type { VersionTable } from "./version-table.ts";
import { NONE } from "./version-table.ts";

/** The distance between two shortcuts, in versions. */
export const SHORTCUT_STEPS = 64;

interface Shortcut {
  readonly revision: number;
  readonly version: number;
}

/**
 * Entry points into the histories of keys with many versions, which are linked lists. Reads leave
 * them behind, so that only the first read of an old revision walks the whole way. They change no
 * result. A read follows only a shortcut that is newer than its revision, and so was not freed.
 */
export class VersionShortcuts {
  /** Versions that {@link after} has walked past, in total. */
  steps = 0;
  readonly #versions: VersionTable;
  /** By key slot, oldest first. */
  readonly #byKey = new Map<number, readonly Shortcut[]>();

  constructor(versions: VersionTable) {
    this.#versions = versions;
  }

  /** The key's oldest version that is newer than `revision`. `from` is one that is newer. */
  after(slot: number, from: number, revision: number): number {
    const versions = this.#versions;
    const known = this.#byKey.get(slot) ?? [];
    const position = countWhile(known, (shortcut) => shortcut.revision <= revision);
    const added: Shortcut[] = [];
    let at = known[position]?.version ?? from;
    for (let steps = 1; ; steps++) {
      const previous = versions.previousOf(at);
      if (previous === NONE || versions.modRevisionOf(previous) <= revision) break;
      at = previous;
      this.steps += 1;
      if (steps % SHORTCUT_STEPS > 0) continue;
      added.push({ revision: versions.modRevisionOf(at), version: at });
    }
    if (added.length > 0) {
      this.#byKey.set(
        slot,
        known.slice(0, position).concat(added.reverse(), known.slice(position)),
      );
    }
    return at;
  }

  /** Call at each compaction, which makes old shortcuts useless. */
  clear(): void {
    if (this.#byKey.size > 0) this.#byKey.clear();
  }
}
