import { types } from "node:util";
import type { Clock } from "../../ports/clock.ts";
import { TimeSlice } from "../../ports/time-slice.ts";
import { assert } from "../../raft/index.ts";
import type { SavedChunks } from "../snapshot/saved-chunks.ts";

/**
 * A batch of chunks ends when it reaches one of these limits. Batching lets small chunks share one
 * write.
 */
const BATCH_MAX_BYTES = 512 * 1024;
const BATCH_MAX_CHUNKS = 4096;
const BATCH_MAX_MS = 100;

export type ChunkIterator = Iterator<unknown> | AsyncIterator<unknown>;

interface SaveCallbacks {
  /** Throws if the application, or this save, has failed. */
  throwIfFailed(): void;
  onError(cause: unknown): void;
  onComplete(sizeBytes: number): void;
  /** Called once the application has finished running code for this save. */
  onClosed(): void;
}

/**
 * Reads the snapshot chunks that one call of an application's `save` method produces. An
 * application is a state machine that the user supplies. More chunks are requested only after
 * {@link take} has returned the earlier ones.
 */
export class ApplicationSave implements SavedChunks {
  readonly #iterator: ChunkIterator;
  readonly #callbacks: SaveCallbacks;
  readonly #queue: Uint8Array[] = [];
  /**
   * The buffer into which chunks are copied. It is reused for every batch, because saving a large
   * state would otherwise create as much garbage as the state's size.
   */
  #batchBuffer: Uint8Array = new Uint8Array(0);
  #batchBytes = 0;
  #totalBytes = 0;
  #state: "open" | "complete" | "failed" | "released" = "open";
  #pendingChunk: Promise<void>;
  #pendingBatch: Promise<void> | null = null;
  #closing: Promise<void> | null = null;

  constructor(savedState: Uint8Array | ChunkIterator, callbacks: SaveCallbacks) {
    const isSingleBuffer = types.isUint8Array(savedState);
    this.#iterator = isSingleBuffer ? [savedState].values() : savedState;
    this.#callbacks = callbacks;
    // Pull the first chunk now, because a generator's body starts only at the first `next()`. The
    // generator must capture the state before the next command is applied.
    this.#pendingChunk = this.#pullChunk();
    if (isSingleBuffer) this.#pendingChunk = this.#pullChunk();
  }

  get isEnded(): boolean {
    return this.#state === "complete" && this.#queue.length === 0;
  }

  /**
   * Removes and returns the next chunk. Null if no chunk is ready, or all chunks have been taken.
   * @throws ApplicationError if the application or this save has failed.
   */
  take(): Uint8Array | null {
    this.#callbacks.throwIfFailed();
    assert(this.#state !== "released", "an abandoned save was read");
    return this.#queue.shift() ?? null;
  }

  /**
   * Reads the next batch of chunks from the application. Returns null if chunks are still queued,
   * or if the save has ended.
   */
  fill(clock: Clock): Promise<void> | null {
    if (this.#state !== "open" || this.#queue.length > 0) return null;
    return (this.#pendingBatch ??= this.#pullBatch(clock));
  }

  release(): void {
    void this.close();
  }

  /**
   * Abandons the remaining chunks. Resolves once the application's generator has run its `finally`
   * block, and never rejects.
   */
  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    const isComplete = this.#state === "complete";
    this.#state = "released";
    this.#queue.length = 0;
    try {
      if (!isComplete) await this.#iterator.return?.();
    } catch (cause) {
      this.#callbacks.onError(cause);
    }
    await this.#pendingChunk;
    this.#callbacks.onClosed();
  }

  async #pullBatch(clock: Clock): Promise<void> {
    if (this.#batchBytes > this.#batchBuffer.length) {
      this.#batchBuffer = new Uint8Array(2 * Math.min(this.#batchBytes, BATCH_MAX_BYTES));
    }
    this.#batchBytes = 0;
    const timeSlice = new TimeSlice(clock);
    const [stopAtTotalBytes, deadlineMs] = [
      this.#totalBytes + BATCH_MAX_BYTES,
      clock.nowMs() + BATCH_MAX_MS,
    ];
    await this.#pendingChunk;
    for (let count = 0; count < BATCH_MAX_CHUNKS && this.#state === "open"; count++) {
      await (this.#pendingChunk = this.#pullChunk());
      await timeSlice.yieldIfExpired();
      if (this.#totalBytes >= stopAtTotalBytes || clock.nowMs() >= deadlineMs) break;
    }
    this.#pendingBatch = null;
  }

  /** Pulls one chunk. With a synchronous iterator, the chunk is queued before this returns. */
  async #pullChunk(): Promise<void> {
    try {
      this.#callbacks.throwIfFailed();
      const next = this.#iterator.next();
      const result = "then" in next ? await next : next;
      if (this.#state === "open") this.#handleIteratorResult(result);
    } catch (cause) {
      // Ignore errors after `close`: closing a stream may reject the read in flight.
      if (this.#state === "released") return;
      this.#state = "failed";
      this.#callbacks.onError(cause);
    }
  }

  #handleIteratorResult({ done, value }: IteratorResult<unknown, unknown>): void {
    if (done === true) {
      // Ignoring a returned chunk would silently lose state.
      if (types.isUint8Array(value)) throw new TypeError("a chunk must be yielded, not returned");
      this.#state = "complete";
      this.#callbacks.onComplete(this.#totalBytes);
      return;
    }
    if (!types.isUint8Array(value)) throw new TypeError("each chunk must be a Uint8Array");
    this.#totalBytes += value.length;
    if (value.length > 0) this.#queue.push(this.#copy(value));
  }

  #copy(chunk: Uint8Array): Uint8Array {
    const offset = this.#batchBytes;
    this.#batchBytes += chunk.length;
    if (this.#batchBytes > this.#batchBuffer.length) return new Uint8Array(chunk);
    this.#batchBuffer.set(chunk, offset);
    return this.#batchBuffer.subarray(offset, this.#batchBytes);
  }
}
