import type { ModuleKeys, StoreParts } from "../../kv/machine/module-keys.ts";

/**
 * Tells waiting queries whether the module's keys have changed. It looks at each change of the store
 * once, however many queries ask, so that they do not slow the writes to other keys.
 */
export class ModuleKeyChanges {
  readonly #keys: ModuleKeys;
  /** The keys have not changed after the first revision, up to the second. */
  #quietSinceRevision = 0;
  #searchedRevision = 0;

  constructor(keys: ModuleKeys) {
    this.#keys = keys;
  }

  /** It may answer true without a change, which only costs the queries another run. */
  mayFollow(revision: number, store: { parts: StoreParts; revision: number }): boolean {
    if (revision > this.#searchedRevision) {
      // Nobody has asked about the changes in between.
      this.#quietSinceRevision = revision;
      this.#searchedRevision = revision;
    }
    if (this.#searchedRevision < store.revision) {
      const hasChanged = this.#keys.mayHaveChangedAfter(store.parts, this.#searchedRevision);
      if (hasChanged) this.#quietSinceRevision = store.revision;
      this.#searchedRevision = store.revision;
    }
    return revision < this.#quietSinceRevision;
  }
}
