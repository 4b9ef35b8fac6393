import type { StoredRecord } from "@quorate/client/lib";
import { textOfBytes, visibleLines, visibleText } from "@quorate/wire/text";

import type { Printer } from "../output/printer.ts";

/** Output is buffered up to this size, to avoid one system call per key. */
const BUFFER_BYTES: number = 64 * 1024;
const LINE_END: Uint8Array = Buffer.from("\n");

/** Bytes as etcdctl prints them with `--hex`: `\x68\x69`. */
export function hexText(bytes: Uint8Array): string {
  return bytes.toHex().replaceAll(/../gu, "\\x$&");
}

/**
 * Prints keys and values as etcdctl does, each followed by a newline. The bytes are exact, except
 * that control characters are escaped on a terminal. Memory use is bounded.
 */
export class RecordPrinter {
  readonly #printer: Printer;
  #chunks: Uint8Array[] = [];
  #bytes = 0;

  constructor(printer: Printer) {
    this.#printer = printer;
  }

  /** Prints this program's own text, unescaped. */
  async line(text: string): Promise<void> {
    await this.#add(Buffer.from(text));
  }

  /** @param columns This program's own text, which precedes the key on its line. */
  key(key: Uint8Array, columns = ""): Promise<void> {
    if (columns !== "") this.#chunks.push(Buffer.from(columns));
    return this.#add(this.#format(key, visibleText));
  }

  value(value: Uint8Array): Promise<void> {
    return this.#add(this.#format(value, visibleLines));
  }

  async record({ key, value }: StoredRecord): Promise<void> {
    await this.key(key);
    await this.value(value);
  }

  async records(records: Iterable<StoredRecord>): Promise<void> {
    for (const record of records) await this.record(record);
  }

  /** Flushes the buffer. */
  async end(): Promise<void> {
    const chunks = this.#chunks;
    this.#chunks = [];
    this.#bytes = 0;
    if (chunks.length > 0) await this.#printer.writeAndDrain(Buffer.concat(chunks));
  }

  #format(bytes: Uint8Array, escape: (text: string) => string): Uint8Array {
    if (this.#printer.isHex) return Buffer.from(hexText(bytes));
    return this.#printer.isTerminal ? Buffer.from(escape(textOfBytes(bytes))) : bytes;
  }

  async #add(bytes: Uint8Array): Promise<void> {
    this.#chunks.push(bytes, LINE_END);
    this.#bytes += bytes.byteLength + 1;
    if (this.#bytes >= BUFFER_BYTES) await this.end();
  }
}
