import type { Writable } from "node:stream";

const UNREAD_MAX_BYTES = 4 * 1024 * 1024;

/**
 * Passes on what handlers print, and drops it while nobody reads it. Node.js would buffer writes to
 * a full pipe without limit.
 */
export class HandlerOutput {
  readonly #stream: Writable;
  readonly #warn: (text: string) => void;
  #droppedBytes = 0;

  constructor(stream: Writable, warn: (text: string) => void) {
    this.#stream = stream;
    this.#warn = warn;
  }

  write(chunk: Uint8Array): void {
    if (this.#droppedBytes === 0) {
      if (this.#stream.writableLength < UNREAD_MAX_BYTES) {
        this.#stream.write(chunk);
        return;
      }
      // The log may go to the same pipe, and then only the second warning gets through.
      this.#warn("drops the output of its handlers, because nobody reads it");
      this.#stream.once("drain", () => {
        this.#warn(`dropped ${this.#droppedBytes} bytes of its handlers' output`);
        this.#droppedBytes = 0;
      });
    }
    this.#droppedBytes += chunk.length;
  }
}
