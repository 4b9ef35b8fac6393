import { hash } from "node:crypto";
import type { KvStateMachine } from "../../kv/kv-state-machine.ts";
import { keyText } from "../../kv/primitives/compare-bytes.ts";
import type { IdleRangeScan } from "../../kv/mvcc/idle-range-scan.ts";
import type { WatchCursor } from "./event-batch.ts";

/**
 * A scan, run in steps, to prove that a key range was idle: that it had no events in the compacted
 * revisions.
 */
interface Proof {
  readonly id: string;
  readonly scan: IdleRangeScan;
  watcherCount: number;
  hasBegun: boolean;
}

/**
 * Proves that a key range had no events in automatically compacted revisions, so that the range's
 * watchers can skip those revisions. Watchers of the same range share a proof.
 * Proofs that need more than one step run one at a time. A running proof must also examine each new
 * write, so running many at once would multiply that work.
 */
export class IdleProofs {
  readonly #store: KvStateMachine;
  readonly #byWatcher = new Map<WatchCursor, Proof>();
  readonly #byRange = new Map<string, Proof>();
  /** The proofs that are incomplete after their first step, oldest first. */
  readonly #unfinishedProofs = new Set<Proof>();

  constructor(store: KvStateMachine) {
    this.#store = store;
  }

  /**
   * Returns the proof for the watcher's range, creating it if needed. The watcher keeps that proof
   * until {@link release} is called.
   */
  acquire(watcher: WatchCursor): IdleRangeScan {
    const existingProof = this.#byWatcher.get(watcher);
    if (existingProof !== undefined) return existingProof.scan;
    const { key, rangeEnd } = watcher.range;
    const { noPut } = watcher.request;
    const id = hash("sha256", `${noPut} ${key.length} ${keyText(key)}${keyText(rangeEnd)}`);
    let proof = this.#byRange.get(id);
    if (proof?.scan.covers(watcher.revision) !== true) {
      const scan = this.#store.idleRange({ key, rangeEnd, noPut });
      proof = { id, scan, watcherCount: 0, hasBegun: false };
      this.#byRange.set(id, proof);
    }
    proof.watcherCount += 1;
    this.#byWatcher.set(watcher, proof);
    return proof.scan;
  }

  /**
   * Runs one step of a proof, normally the watcher's own. If the watcher's proof has begun but is
   * incomplete, it waits its turn, and the oldest unfinished proof is advanced instead.
   */
  step(watcher: WatchCursor): void {
    const watcherProof = this.#byWatcher.get(watcher);
    if (watcherProof === undefined) return;
    const [oldest = watcherProof] = this.#unfinishedProofs;
    const proof = watcherProof.hasBegun && !watcherProof.scan.isComplete ? oldest : watcherProof;
    proof.hasBegun = true;
    proof.scan.step();
    for (const affectedProof of [proof, watcherProof]) {
      if (affectedProof.scan.isComplete) this.#unfinishedProofs.delete(affectedProof);
      else this.#unfinishedProofs.add(affectedProof);
    }
  }

  release(watcher: WatchCursor): void {
    const proof = this.#byWatcher.get(watcher);
    this.#byWatcher.delete(watcher);
    if (proof === undefined || --proof.watcherCount > 0) return;
    this.#unfinishedProofs.delete(proof);
    if (this.#byRange.get(proof.id) === proof) this.#byRange.delete(proof.id);
  }
}
