import { JoinedSignal } from "./joined-signal.ts";

/**
 * An async iterator that cancels its pending work on `return()`, which is called when a `for await`
 * loop exits early. A plain async generator would first wait for its current `await` to finish.
 */
export abstract class CancellableIterator<Value>
  implements AsyncIterableIterator<Value>, AsyncDisposable
{
  /** Aborts when the caller's signal does, or when the loop exits. Null until the first read. */
  #abort: JoinedSignal | null = null;
  readonly #values: AsyncGenerator<Value, undefined>;
  #hasReturned = false;

  constructor(signal: AbortSignal | null) {
    this.#values = this.#run(signal);
  }

  next(): Promise<IteratorResult<Value, undefined>> {
    return this.#values.next();
  }

  return(): Promise<IteratorResult<Value, undefined>> {
    this.#hasReturned = true;
    this.#abort?.abort();
    return this.#values.return(undefined);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  /** Produces the values. Every wait must end when `signal` aborts. */
  protected abstract read(signal: AbortSignal): AsyncGenerator<Value, undefined>;

  async *#run(signal: AbortSignal | null): AsyncGenerator<Value, undefined> {
    // Subscribe to the signal only now. Otherwise a stream that is never read would leak its
    // listener.
    this.#abort = new JoinedSignal(signal);
    try {
      yield* this.read(this.#abort.signal);
    } catch (error) {
      if (!this.#hasReturned) throw error;
    } finally {
      this.#abort.abort();
    }
  }
}
