import { bytesOf, textOf, latin1 } from "../kv/machine/byte-strings.ts";
import { deleteDueKeys } from "../kv/due-keys.ts";
import { type KeyAnswer, type KeyRead, answerReads } from "../kv/machine/handler-reads.ts";
import { decodeKeyWrites, type KeyWrite } from "../kv/machine/key-writes.ts";
import { applyCommandWrites } from "../kv/machine/command-writes.ts";
import { visitRange } from "../kv/mvcc/key-range.ts";
import { NO_SLOT } from "../kv/mvcc/version-table.ts";
import { KvState } from "../kv/state/kv-state.ts";

/** The keys of a `testStateMachine`, in a node's own store. A TTL ends exactly, and no history is kept. */
export class TestKeys {
  /** As UTF-8. */
  readonly texts: Map<string, string> = new Map();
  readonly #state = new KvState();
  #timeMs = 0;
  #seenChangeCount = 0;

  readonly readKeys = (reads: readonly KeyRead[]): KeyAnswer => {
    const { versions, revision } = this.#state;
    const remainingMsOf = (version: number): number => versions.expiryOf(version) - this.#timeMs;
    return answerReads(versions, reads, { revision, remainingMsOf });
  };

  /** @param key A byte string. */
  has(key: string): boolean {
    return this.#state.versions.find(bytesOf(key)) !== NO_SLOT;
  }

  /** @param encoded By `KeyWrites`. */
  write(encoded: Uint8Array | null): void {
    if (encoded !== null) this.#apply(decodeKeyWrites(encoded));
  }

  setTime(timeMs: number): void {
    const state = this.#state;
    this.#timeMs = timeMs;
    while (state.earliestExpiryMs <= timeMs) {
      state.write(deleteDueKeys(state, { expireThroughMs: timeMs }));
      state.revision += 1;
    }
    this.#followChanges();
  }

  copyTo(other: TestKeys): void {
    const { versions, revision } = this.#state;
    const all = { key: bytesOf("\0"), rangeEnd: bytesOf("\0") };
    visitRange(versions, all, { revision, sub: Infinity }, (version) => {
      const expiresAtMs = versions.expiryOf(version);
      const lifetime = expiresAtMs === Infinity ? null : { expiresAtMs };
      other.#apply([[versions.keyOf(version), versions.viewOf(version).slice(), lifetime]]);
      return true;
    });
  }

  #apply(writes: readonly KeyWrite[]): void {
    applyCommandWrites(this.#state, writes);
    this.#followChanges();
  }

  #followChanges(): void {
    const { versions, revision } = this.#state;
    if (this.#seenChangeCount === versions.changes.end) return;
    for (; this.#seenChangeCount < versions.changes.end; this.#seenChangeCount++) {
      const version = versions.changes.versionAt(this.#seenChangeCount);
      const key = textOf(latin1(versions.keyOf(version)));
      if (versions.fieldsOf(version).version === 0) this.texts.delete(key);
      else this.texts.set(key, textOf(latin1(versions.viewOf(version))));
    }
    versions.compact(revision);
    while (versions.sweep(1024, Infinity));
  }
}
