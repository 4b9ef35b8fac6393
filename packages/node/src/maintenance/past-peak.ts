import type { OldVersions } from "../kv/mvcc/version-store.ts";
import { NONE } from "../kv/mvcc/version-table.ts";
import type { Keys } from "../kv/store-limits.ts";
import { STEP_CHANGES } from "./history-cut.ts";

/** Finds the most that the keys took during a store's history, by undoing its changes from the newest on. */
export class PastPeak {
  /** The changes from this position on are undone. */
  #undoneFrom: number;
  #payloadBytes: number;
  #keyCount: number;

  constructor({ payloadBytes, keyCount }: Keys, { changes }: OldVersions) {
    this.#undoneFrom = changes.end;
    this.#payloadBytes = payloadBytes;
    this.#keyCount = keyCount;
  }

  /** Raises `peak` by the next part of the history. Returns whether all of it has been examined. */
  advance(store: OldVersions, peak: { payloadBytes: number; keyCount: number }): boolean {
    const { changes } = store;
    const last = Math.max(changes.start, this.#undoneFrom - STEP_CHANGES);
    while (this.#undoneFrom > last) {
      const at = --this.#undoneFrom;
      const version = changes.versionAt(at);
      this.#count(store, version, -1);
      this.#count(store, store.olderOf(version), 1);
      // The store was never in a state between two changes of one revision.
      if (at > changes.start && changes.revisionAt(at - 1) === changes.revisionAt(at)) continue;
      peak.payloadBytes = Math.max(peak.payloadBytes, this.#payloadBytes);
      peak.keyCount = Math.max(peak.keyCount, this.#keyCount);
    }
    return this.#undoneFrom <= changes.start;
  }

  #count(store: OldVersions, version: number, sign: 1 | -1): void {
    if (version === NONE || store.isDeletion(version)) return;
    this.#payloadBytes += sign * store.bytesOf(version);
    this.#keyCount += sign;
  }
}
