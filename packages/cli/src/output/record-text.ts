import type { StoredRecord } from "@quorate/wire/client";
import { textOfBytes, visibleLines, visibleText } from "@quorate/wire/text";

import type { Printer } from "./printer.ts";

/** What is written at a time: one key after the other would take a system call each. */
const PIECE_BYTES: number = 64 * 1024;
const LINE_END: Uint8Array = Buffer.from("\n");

/** Bytes as etcdctl prints them with `--hex`: `\x68\x69`. */
export function hexText(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex").replaceAll(/../gu, "\\x$&");
}

/**
 * Keys and values as etcdctl prints them, each followed by a line end: exactly their bytes, but on a
 * terminal as text that does nothing there. However many there are, memory holds a few of them.
 */
export class RecordText {
  readonly #printer: Printer;
  #pieces: Uint8Array[] = [];
  #bytes = 0;

  constructor(printer: Printer) {
    this.#printer = printer;
  }

  /** Words of this program. */
  async line(text: string): Promise<void> {
    await this.#add(Buffer.from(text));
  }

  async key(key: Uint8Array): Promise<void> {
    await this.#add(this.#shown(key, visibleText));
  }

  async value(value: Uint8Array): Promise<void> {
    await this.#add(this.#shown(value, visibleLines));
  }

  async record({ key, value }: StoredRecord): Promise<void> {
    await this.key(key);
    await this.value(value);
  }

  async records(records: Iterable<StoredRecord>): Promise<void> {
    for (const record of records) await this.record(record);
  }

  /** Writes what is left. */
  async end(): Promise<void> {
    const pieces = this.#pieces;
    this.#pieces = [];
    this.#bytes = 0;
    if (pieces.length > 0) await this.#printer.flow(Buffer.concat(pieces));
  }

  #shown(bytes: Uint8Array, visible: (text: string) => string): Uint8Array {
    if (this.#printer.isHex) return Buffer.from(hexText(bytes));
    return this.#printer.isTerminal ? Buffer.from(visible(textOfBytes(bytes))) : bytes;
  }

  async #add(bytes: Uint8Array): Promise<void> {
    this.#pieces.push(bytes, LINE_END);
    this.#bytes += bytes.byteLength + 1;
    if (this.#bytes >= PIECE_BYTES) await this.end();
  }
}
