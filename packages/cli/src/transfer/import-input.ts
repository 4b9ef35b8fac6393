import { statSync } from "node:fs";
import { addAbortSignal, Readable } from "node:stream";

import { KEY_MAX_BYTES } from "@quorate/wire";

import { parseKeyOrEmpty, type KeyFlags, startsWith } from "../keys/key-argument.ts";
import type { CommandContext } from "../input/context.ts";
import { CommandError } from "../shell/errors.ts";
import { openInput, toFsPath } from "../input/input-file.ts";
import { IMPORT_FORMATS, type ImportFormat } from "./import-formats.ts";
import { type ImportSource, openSource, type SourceOptions } from "./import-source.ts";
import type { KeyWithLineNumber } from "./read-keys.ts";

/**
 * The flags that select and rename the imported keys. Only keys that begin with `prefix` are
 * imported, and `into` is prepended to each.
 */
export interface InputFlags extends KeyFlags, SourceOptions {
  readonly prefix: string;
  readonly into: string;
  /** Also import the keys that had a lease. */
  readonly leased: boolean;
  readonly fromLine: number;
}

/** Reads and validates the input of `quorate import`, and yields the keys that the flags select. */
export class ImportInput {
  /** Keys read so far, and the total in the file (null if unknown). */
  keysRead = 0;
  totalKeys: number | null = null;
  /** Keys that were skipped because they had a lease. */
  skippedLeasedKeys = 0;
  /** The number of the first line that the consumer of {@link keys} has not processed yet. */
  nextLine: number;
  readonly #context: CommandContext;
  readonly #file: string;
  readonly #flags: InputFlags;
  readonly #signal: AbortSignal;
  readonly #filterPrefix: Uint8Array;
  readonly #destinationPrefix: Uint8Array;
  #stream: NodeJS.ReadableStream | null = null;
  #source: ImportSource | null = null;
  #anyKeyMatchedPrefix = false;

  constructor(context: CommandContext, file: string, flags: InputFlags, signal: AbortSignal) {
    this.#context = context;
    this.#file = file;
    this.#flags = flags;
    this.#signal = signal;
    this.#filterPrefix = parseKeyOrEmpty(flags.prefix, flags);
    this.#destinationPrefix = parseKeyOrEmpty(flags.into, flags);
    this.nextLine = flags.fromLine;
  }

  get format(): ImportFormat {
    return this.#source?.kind === "document" ? this.#source.format : "quorate";
  }

  /** Whether the input is JSON lines, which `--from-line` can resume. */
  get isJsonLines(): boolean {
    return this.#source?.kind === "lines";
  }

  /**
   * Warnings about the input, to show to the user. The list is complete once all keys have been
   * read.
   */
  get notes(): string[] {
    const notes = this.#source?.kind === "document" ? [...this.#source.notes] : [];
    if (this.skippedLeasedKeys > 0) {
      notes.push(
        `skipped ${this.skippedLeasedKeys} keys that had a lease: add --leased to import them`,
      );
    }
    if (this.keysRead > 0 && !this.#anyKeyMatchedPrefix) {
      notes.push("no key of the input begins with --prefix: to add a prefix to them, use --into");
    }
    return notes;
  }

  /**
   * Detects the input's format and validates the whole input, so that an invalid input causes no
   * writes. The exception is JSON lines from a pipe, which cannot be read twice. {@link keys}
   * validates those as it reads them.
   */
  async open(): Promise<void> {
    const source = await this.#openSource();
    this.#source = source;
    this.#checkFlags();
    if (source.kind === "lines" && !isRegularFile(this.#file)) return;
    for await (const key of source.keys) {
      this.keysRead += 1;
      if (startsWith(key.key, this.#filterPrefix)) this.#withDestinationPrefix(key);
    }
    [this.totalKeys, this.keysRead] = [this.keysRead, 0];
    if (source.kind === "lines") this.#source = await this.#openSource();
  }

  /** Yields the selected keys, each with the `--into` prefix added. */
  async *keys(): AsyncGenerator<KeyWithLineNumber> {
    for await (const key of this.#source?.keys ?? []) {
      this.#signal.throwIfAborted();
      this.keysRead += 1;
      if (this.#isWanted(key)) yield this.#withDestinationPrefix(key);
      this.nextLine = key.line + 1;
    }
  }

  /** Closes the input. A half-read pipe would otherwise keep the process alive. */
  close(): void {
    if (this.#stream instanceof Readable) this.#stream.destroy();
  }

  async #openSource(): Promise<ImportSource> {
    this.#stream = addAbortSignal(this.#signal, await openInput(this.#context, this.#file));
    return openSource(this.#stream, this.#flags);
  }

  #checkFlags(): void {
    const formatText = `the input is ${IMPORT_FORMATS[this.format]}`;
    if (this.#flags.flatten && this.format !== "json") {
      throw new CommandError("usage", `--flatten is for ${IMPORT_FORMATS.json}, but ${formatText}`);
    }
    if (this.#flags.fromLine > 1 && !this.isJsonLines) {
      throw new CommandError("usage", `--from-line is for JSON lines, but ${formatText}`, {
        why: ["without it, import skips the keys that already have the right value"],
      });
    }
  }

  #isWanted({ key, line, isLeased }: KeyWithLineNumber): boolean {
    if (!startsWith(key, this.#filterPrefix)) return false;
    this.#anyKeyMatchedPrefix = true;
    if (line < this.#flags.fromLine) return false;
    if (!isLeased || this.#flags.leased) return true;
    this.skippedLeasedKeys += 1;
    return false;
  }

  #withDestinationPrefix(key: KeyWithLineNumber): KeyWithLineNumber {
    if (this.#destinationPrefix.length === 0) return key;
    const prefixedKey = Buffer.concat([this.#destinationPrefix, key.key]);
    if (prefixedKey.length <= KEY_MAX_BYTES) return { ...key, key: prefixedKey };
    const size = `${prefixedKey.length} bytes, but the limit is ${KEY_MAX_BYTES}`;
    throw new CommandError("usage", `with --into, a key has ${size}`);
  }
}

/** Whether it is a regular file, which can be read twice. */
function isRegularFile(file: string): boolean {
  return file !== "-" && (statSync(toFsPath(file), { throwIfNoEntry: false })?.isFile() ?? false);
}
