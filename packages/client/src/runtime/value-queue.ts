import { rejectionForCaller } from "./caller-stack.ts";

/** A value and its approximate size in memory. */
interface Queued<Value> {
  readonly value: Value;
  readonly bytes: number;
}

/**
 * Taken items leave empty slots in the array. These are removed once there are at least this many,
 * and they make up more than half of the array.
 */
const COMPACT_MIN_EMPTY_SLOTS = 32;

/** A FIFO queue with amortized constant-time operations. */
class Fifo<Item> {
  #items: (Item | undefined)[] = [];
  #headIndex = 0;

  get length(): number {
    return this.#items.length - this.#headIndex;
  }

  get first(): Item | undefined {
    return this.#items[this.#headIndex];
  }

  add(item: Item): void {
    this.#items.push(item);
  }

  take(): Item | undefined {
    const item = this.#items[this.#headIndex];
    if (item === undefined) return undefined;
    this.#items[this.#headIndex] = undefined;
    this.#headIndex += 1;
    if (this.#headIndex >= COMPACT_MIN_EMPTY_SLOTS && this.#headIndex * 2 > this.#items.length) {
      this.#items = this.#items.slice(this.#headIndex);
      this.#headIndex = 0;
    }
    return item;
  }
}

/** Buffers a stream's values for a `for await` loop, and queues the loop's pending reads. */
export class ValueQueue<Value> {
  #values = new Fifo<Queued<Value>>();
  readonly #waitingReaders = new Fifo<PromiseWithResolvers<IteratorResult<Value, undefined>>>();
  #bytes = 0;
  #error: Error | null = null;
  #hasEnded = false;

  /** Total size of the buffered values. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Whether a reader is waiting for the next value. */
  get hasWaitingReader(): boolean {
    return this.#waitingReaders.length > 0;
  }

  get isEmpty(): boolean {
    return this.#values.length === 0;
  }

  /** The buffered value that the next read gets. */
  get first(): Value | undefined {
    return this.#values.first?.value;
  }

  push(value: Value, bytes: number): void {
    if (this.#hasEnded) return;
    const reader = this.#waitingReaders.take();
    if (reader === undefined) {
      this.#values.add({ value, bytes });
      this.#bytes += bytes;
    } else {
      reader.resolve({ done: false, value });
    }
  }

  next(): Promise<IteratorResult<Value, undefined>> {
    const first = this.#values.take();
    if (first !== undefined) {
      this.#bytes -= first.bytes;
      return Promise.resolve({ done: false, value: first.value });
    }
    if (this.#hasEnded) return this.#finalResult();
    const reader = Promise.withResolvers<IteratorResult<Value, undefined>>();
    this.#waitingReaders.add(reader);
    return reader.promise;
  }

  /**
   * Ends the stream. After the buffered values, one read gets `error`, if any, and all later reads
   * get `done`.
   */
  end(error: Error | null): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#error = error;
    for (
      let reader = this.#waitingReaders.take();
      reader !== undefined;
      reader = this.#waitingReaders.take()
    ) {
      reader.resolve(this.#finalResult());
    }
  }

  /** Discards the buffered values. */
  clear(): void {
    this.#values = new Fifo();
    this.#bytes = 0;
  }

  #finalResult(): Promise<IteratorResult<Value, undefined>> {
    const error = this.#error;
    this.#error = null;
    if (error !== null) return rejectionForCaller(error);
    return Promise.resolve({ done: true, value: undefined });
  }
}
