import assert from "node:assert/strict";
import { setImmediate as turn } from "node:timers/promises";
import type { StreamingApplication } from "../../src/ports/application.ts";

/** Keeps its commands, and saves each as a chunk. It fails if anything overlaps a load. */
export class Lines implements StreamingApplication {
  lines: string[];
  openSaves = 0;
  isLoading = false;
  /** Awaited after each chunk that is loaded. */
  pause: () => Promise<void> = () => turn();

  constructor(lines: string[] = []) {
    this.lines = lines;
  }

  apply(command: Uint8Array): Uint8Array {
    assert.ok(!this.isLoading);
    return Buffer.from(String(this.lines.push(Buffer.from(command).toString())));
  }

  async *save(): AsyncIterable<Uint8Array> {
    assert.ok(!this.isLoading);
    const view = this.lines.slice();
    this.openSaves += 1;
    try {
      for (const line of view) {
        yield Buffer.from(line);
        await turn();
      }
    } finally {
      this.openSaves -= 1;
    }
  }

  async loadChunks(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    assert.ok(!this.isLoading && this.openSaves === 0);
    this.isLoading = true;
    this.lines = [];
    try {
      for await (const chunk of chunks) {
        this.lines.push(Buffer.from(chunk.buffer).toString());
        await this.pause();
      }
    } finally {
      this.isLoading = false;
    }
  }

  hash(): string {
    assert.ok(!this.isLoading);
    return this.lines.join();
  }
}
