import { hash } from "node:crypto";
import type { KvStateMachine } from "../../kv/kv-state-machine.ts";
import { keyText } from "../../kv/primitives/compare-bytes.ts";
import type { IdleRange } from "../../kv/mvcc/idle-range.ts";
import type { WatchCursor } from "./event-batch.ts";

interface Proof {
  readonly id: string;
  readonly range: IdleRange;
  watchers: number;
  hasBegun: boolean;
}

/**
 * The proofs that watchers below an automatic compaction wait for. Watchers of the same range share
 * one. Proofs that need several steps run one after another, because each has to keep up with all writes.
 */
export class IdleProofs {
  readonly #store: KvStateMachine;
  readonly #ofWatcher = new Map<WatchCursor, Proof>();
  readonly #ofRange = new Map<string, Proof>();
  /** Those that are incomplete after their first step, oldest first. */
  readonly #queue = new Set<Proof>();

  constructor(store: KvStateMachine) {
    this.#store = store;
  }

  /** The watcher's proof, until it {@link leave}s. */
  join(watcher: WatchCursor): IdleRange {
    const joined = this.#ofWatcher.get(watcher);
    if (joined !== undefined) return joined.range;
    const { key, rangeEnd } = watcher.range;
    const { noPut } = watcher.request;
    const id = hash("sha256", `${noPut} ${key.length} ${keyText(key)}${keyText(rangeEnd)}`);
    let proof = this.#ofRange.get(id);
    if (proof?.range.covers(watcher.revision) !== true) {
      const range = this.#store.idleRange({ key, rangeEnd, noPut });
      proof = { id, range, watchers: 0, hasBegun: false };
      this.#ofRange.set(id, proof);
    }
    proof.watchers += 1;
    this.#ofWatcher.set(watcher, proof);
    return proof.range;
  }

  /** Does one step of the watcher's proof, or of the one that it waits behind. */
  step(watcher: WatchCursor): void {
    const own = this.#ofWatcher.get(watcher);
    if (own === undefined) return;
    const [oldest = own] = this.#queue;
    const proof = own.hasBegun && !own.range.isComplete ? oldest : own;
    proof.hasBegun = true;
    proof.range.step();
    for (const one of [proof, own]) {
      if (one.range.isComplete) this.#queue.delete(one);
      else this.#queue.add(one);
    }
  }

  leave(watcher: WatchCursor): void {
    const proof = this.#ofWatcher.get(watcher);
    this.#ofWatcher.delete(watcher);
    if (proof === undefined || --proof.watchers > 0) return;
    this.#queue.delete(proof);
    if (this.#ofRange.get(proof.id) === proof) this.#ofRange.delete(proof.id);
  }
}
