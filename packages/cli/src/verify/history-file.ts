import { close, createWriteStream, write, type WriteStream } from "node:fs";
import { once } from "node:events";
import { finished } from "node:stream/promises";

import { HistoryWriter, type Operation } from "@quorate/checker";

import { openPrivateFile } from "../shell/private-file.ts";

/** Lines are written in chunks of about this many characters. */
const CHUNK_CHARACTERS = 64 * 1024;

/** Backpressure: recording pauses while more than this is buffered. */
const BACKLOG_MAX_BYTES = 8 * 1024 * 1024;

type OnOpen = (error: unknown, descriptor?: number) => void;

/**
 * Replaces `fs.open` for the write stream, to create a private file. A failure goes to the
 * callback, so that the stream reports it like a write error.
 */
function open(path: string, _flags: string, _mode: number, done: OnOpen): void {
  try {
    process.nextTick(done, null, openPrivateFile(path));
  } catch (error) {
    process.nextTick(done, error);
  }
}

/** Streams operations to a file, with bounded buffering. */
export class HistoryFile {
  readonly path: string;
  readonly #stream: WriteStream;
  readonly #writer: HistoryWriter;
  #chunk = "";
  #failure: Error | null = null;

  /** @param note A human-readable description of the run. */
  constructor(path: string, note: string) {
    this.path = path;
    this.#stream = createWriteStream(path, { fs: { open, write, close } });
    this.#stream.on("error", (error) => {
      this.#failure ??= error;
    });
    this.#writer = new HistoryWriter((text) => this.#add(text), { history: 1, note });
  }

  append(operation: Operation): void {
    this.#writer.append(operation);
  }

  /**
   * Resolves once the buffer has capacity for more operations.
   *
   * @throws the file's write error, if there was one.
   */
  async room(): Promise<void> {
    if (this.#failure !== null) throw this.#failure;
    if (this.#stream.writableLength > BACKLOG_MAX_BYTES) await once(this.#stream, "drain");
  }

  /** Resolves once everything has been written. */
  async close(): Promise<void> {
    this.#flush();
    this.#stream.end();
    await finished(this.#stream);
  }

  #add(text: string): void {
    this.#chunk += text;
    if (this.#chunk.length >= CHUNK_CHARACTERS) this.#flush();
  }

  #flush(): void {
    this.#stream.write(this.#chunk);
    this.#chunk = "";
  }
}
