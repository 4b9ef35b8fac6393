import { bytesOf, textOf, latin1 } from "../kv/machine/byte-strings.ts";
import { type KeyAnswer, type KeyRead, answerReads } from "../kv/machine/handler-reads.ts";
import { decodeKeyWrites, type KeyWrite } from "../kv/machine/key-writes.ts";
import { applyCommandWrites } from "../kv/machine/command-writes.ts";
import { visitRange } from "../kv/mvcc/key-range.ts";
import { leaseIdOf } from "../kv/primitives/lease-id.ts";
import { KvState } from "../kv/state/kv-state.ts";

/** The keys of a `testStateMachine`, in a node's own store. A TTL ends exactly, and no history is kept. */
export class TestKeys {
  /** As UTF-8. */
  readonly texts: Map<string, string> = new Map();
  readonly #state = new KvState();
  #seenChangeCount = 0;

  readonly readKeys = (reads: readonly KeyRead[]): KeyAnswer => {
    const { versions, revision } = this.#state;
    return answerReads(versions, reads, { revision, listsLeasedKeys: false });
  };

  /** @param encoded By `KeyWrites`. */
  write(encoded: Uint8Array | null): void {
    if (encoded !== null) this.#apply(decodeKeyWrites(encoded));
  }

  setTime(timeMs: number): void {
    const state = this.#state;
    state.clusterTimeMs = timeMs;
    for (const { id } of state.leases.leasesExpiredAt(timeMs)) state.endLease(id);
    this.#followChanges();
  }

  /** Both must have the same time. */
  copyTo(other: TestKeys): void {
    const { versions, leases, revision, clusterTimeMs } = this.#state;
    const all = { key: bytesOf("\0"), rangeEnd: bytesOf("\0") };
    visitRange(versions, all, { revision, sub: Infinity }, (version) => {
      const lease = leases.find(leaseIdOf(versions.fieldsOf(version)) ?? "");
      const ttlMs = lease === null ? null : lease.endsAtMs - clusterTimeMs;
      other.#apply([[versions.keyOf(version), versions.viewOf(version).slice(), ttlMs]]);
      return true;
    });
  }

  #apply(writes: readonly KeyWrite[]): void {
    applyCommandWrites(this.#state, writes, (nowMs, ttlMs) => nowMs + ttlMs);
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
