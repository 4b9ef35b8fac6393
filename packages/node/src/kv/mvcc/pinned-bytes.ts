import type { ChangeLog } from "./change-log.ts";
import { NONE } from "./version-table.ts";

/** Changes per step: a few milliseconds. */
const STEP_CHANGES = 32_768;

interface Store {
  readonly changes: Pick<ChangeLog, "placeOf" | "versionAt">;
  olderOf(version: number): number;
  isDeletion(version: number): boolean;
  modRevisionOf(version: number): number;
  bytesOf(version: number): number;
}

/**
 * The history that only the changes of the oldest readable revision retain: the values they replaced
 * and the keys they deleted. A revision may have millions of changes, so they are counted in steps.
 */
export class PinnedBytes {
  /** As far as they are counted. */
  bytes = 0;
  readonly #store: Store;
  readonly #revision: number;
  readonly #end: number;
  #next: number;

  /** Takes the first step. */
  constructor(store: Store, revision: number) {
    this.#store = store;
    this.#revision = revision;
    this.#next = store.changes.placeOf(revision);
    this.#end = store.changes.placeOf(revision + 1);
    this.advance();
  }

  get isComplete(): boolean {
    return this.#next === this.#end;
  }

  /** Returns the work of the step. */
  advance(): number {
    const store = this.#store;
    const count = Math.min(this.#end - this.#next, STEP_CHANGES);
    for (const end = this.#next + count; this.#next < end; this.#next++) {
      const version = store.changes.versionAt(this.#next);
      if (store.isDeletion(version)) this.bytes += store.bytesOf(version);
      const older = store.olderOf(version);
      if (older === NONE) continue;
      const isCounted = store.isDeletion(older) && store.modRevisionOf(older) === this.#revision;
      if (!isCounted) this.bytes += store.bytesOf(older);
    }
    return 2 * count;
  }
}
