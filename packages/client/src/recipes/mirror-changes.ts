import { addAbortListener } from "../runtime/abort-listeners.ts";
import { JoinedSignal } from "../runtime/joined-signal.ts";
import { RequestError } from "../runtime/request-error.ts";
import { Difference, type MirrorTable } from "./mirror-table.ts";
import type { MirrorChange, MirrorChangeStream, MirrorState } from "./mirror-types.ts";
import type { Upkeep } from "./upkeep.ts";

const DONE: IteratorReturnResult<undefined> = Object.freeze({ done: true, value: undefined });

/** The parts of a mirror that a reader of its changes uses. */
export interface ChangeSource<Value> {
  readonly table: MirrorTable<Value>;
  readonly upkeep: Upkeep<MirrorState>;
  revision(): number;
}

/**
 * One reader of a mirror's changes. It is no generator, because it must note changes before the
 * first `next()`, and stop doing so after a `return()` that comes before it.
 */
export class MirrorChanges<Value> implements MirrorChangeStream<Value> {
  readonly #source: ChangeSource<Value>;
  readonly #difference: Difference<Value> = new Difference();
  readonly #abort: JoinedSignal;
  #isOver = false;

  constructor(source: ChangeSource<Value>, signal: AbortSignal | null) {
    const { differences } = source.table;
    this.#source = source;
    this.#abort = new JoinedSignal(signal);
    if (!this.#abort.signal.aborted) differences.add(this.#difference);
    addAbortListener(this.#abort.signal, () => differences.delete(this.#difference));
  }

  async next(): Promise<IteratorResult<MirrorChange<Value>, undefined>> {
    const { upkeep } = this.#source;
    const isClosed = (): boolean => upkeep.state === "closed" && isOrderly(upkeep.error);
    try {
      while (!this.#isOver && !isClosed()) {
        await upkeep.wait({
          isDone: () => !this.#difference.isEmpty || isClosed(),
          limits: { timeoutMs: Infinity, signal: this.#abort.signal },
          goal: "a change",
          outcome: "notApplied",
        });
        // Later changes may have undone it, or another `next()` may have taken it.
        if (this.#difference.isEmpty) continue;
        const value = { revision: this.#source.revision(), ...this.#difference.take() };
        return { done: false, value };
      }
    } catch (error) {
      const hasReturned = this.#isOver;
      await this.return();
      if (!hasReturned) throw error;
    }
    return this.return();
  }

  return(): Promise<IteratorResult<MirrorChange<Value>, undefined>> {
    this.#isOver = true;
    this.#abort.abort();
    return Promise.resolve(DONE);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}

/** The program has closed the mirror or its client, and a background loop must not fail for that. */
function isOrderly(end: Error | null): boolean {
  return end === null || (end instanceof RequestError && end.code === "closed");
}
