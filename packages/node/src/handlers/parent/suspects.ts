import type { CallBatch, BatchResult } from "../messages/call-batch.ts";

/**
 * Finds the call that has killed a handlers' process. A death that nothing explains blames nobody,
 * but makes the batch's calls suspects. When one of them runs again, the process announces each call
 * before it begins, so a second death has a position. Announcing always would triple a query's cost.
 */
export class Suspects {
  readonly #calls = new WeakSet<Uint8Array>();
  #hasDiedSinceLastRun = false;

  /** Whether the process must announce this batch's calls. */
  areIn({ calls }: CallBatch): boolean {
    if (calls.length === 0) return this.#hasDiedSinceLastRun;
    return calls.some((call) => this.#calls.has(call));
  }

  noteRun(): void {
    this.#hasDiedSinceLastRun = false;
  }

  /** @param position Of the last call that the process has announced. */
  blame(batch: CallBatch, position: number | null, reason: string): BatchResult {
    if (position !== null) return { kind: "interrupted", position, reason };
    if (this.areIn(batch)) return { kind: "notLoaded", reason };
    for (const call of batch.calls) this.#calls.add(call);
    this.#hasDiedSinceLastRun = true;
    return { kind: "stateLost" };
  }
}
