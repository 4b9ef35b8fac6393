import { EventEmitter, once } from "node:events";

import { visibleLines, visibleText } from "@quorate/wire/text";

import type { Hints } from "../shell/hints.ts";
import type { Painter } from "./colors.ts";
import { painterFor } from "./colors.ts";
import type { JsonValue } from "./json.ts";
import { jsonDocument, jsonLine } from "./json.ts";
import type { Table } from "./table.ts";
import { alignedTable, boxedTable, tabSeparated } from "./table.ts";

export const OUTPUT_FORMATS = ["simple", "table", "json"] as const;
export type OutputFormat = (typeof OUTPUT_FORMATS)[number];

/** Where text goes: a stream of the process, or a collector in a test. */
export interface TextSink {
  readonly isTTY?: boolean;
  write(chunk: string | Uint8Array): unknown;
}

interface PrinterOptions {
  readonly stdout: TextSink;
  readonly stderr: TextSink;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly format: OutputFormat;
  /** Keys and values are printed in hexadecimal. */
  readonly hex?: boolean;
  readonly color: boolean;
  readonly hints: Hints;
  /** Only results and errors. */
  readonly quiet: boolean;
  /** Also how a target was found and what each node answered, on stderr. */
  readonly verbose: boolean;
}

/** What a {@link Painter} puts around a text. */
const COLORS = new RegExp(String.raw`(${String.fromCharCode(27)}\[(?:1|2|22|3[1-3]|39)m)`, "u");

/**
 * Text may hold what somebody wrote or named: nothing in it acts on the terminal but the colours
 * of this program.
 */
function inert(text: string, paint: Painter, show = visibleLines): string {
  const isColored = paint("dim", "x") !== "x";
  const parts = isColored ? text.split(COLORS) : [text];
  return parts.map((part, at) => (at % 2 === 1 ? part : show(part))).join("");
}

/** Results on stdout, words about the work on stderr; JSON replaces every result by one document. */
export class Printer {
  readonly format: OutputFormat;
  readonly isTerminal: boolean;
  readonly isHex: boolean;
  readonly paint: Painter;
  readonly paintError: Painter;
  /** Makes the commands in a text of this program ready to be pasted. */
  readonly hints: Hints;
  readonly #options: PrinterOptions;

  constructor(options: PrinterOptions) {
    this.#options = options;
    this.format = options.format;
    this.isHex = options.hex === true;
    this.hints = options.hints;
    this.isTerminal = options.stdout.isTTY === true;
    this.paint = painterFor(options.stdout, options.environment, options.color);
    this.paintError = painterFor(options.stderr, options.environment, options.color);
  }

  /** A sentence of the result. Left out in JSON and with `-q`. */
  line(text: string): void {
    if (this.format === "json" || this.#options.quiet) return;
    this.#options.stdout.write(`${inert(text, this.paint)}\n`);
  }

  /** A table of the result. Left out in JSON. `readable`: aligned with headings even in a pipe. */
  table(table: Table, layout: "scripted" | "readable" = "scripted"): void {
    if (this.format === "json") return;
    const rows = table.rows.map((cells) =>
      cells.map((cell) => inert(cell, this.paint, visibleText)),
    );
    for (const line of this.#layOut({ ...table, rows }, layout)) {
      this.#options.stdout.write(`${line}\n`);
    }
  }

  #layOut(table: Table, layout: "scripted" | "readable"): string[] {
    if (this.format === "table") return boxedTable(table);
    return this.isTerminal || layout === "readable" ? alignedTable(table) : tabSeparated(table);
  }

  /** Bytes of the result, exactly. */
  bytes(value: string | Uint8Array): void {
    this.#options.stdout.write(value);
  }

  /** As `bytes`, for a result of any length. Fulfilled once there is room for more of it. */
  async flow(piece: string | Uint8Array): Promise<void> {
    const { stdout } = this.#options;
    const hasRoom = stdout.write(piece) !== false;
    if (!hasRoom && stdout instanceof EventEmitter) await once(stdout, "drain");
  }

  /** One of many results, as JSON on a line of its own. Left out in the other formats. */
  async entry(kind: string, fields: Readonly<Record<string, JsonValue>>): Promise<void> {
    if (this.format === "json") await this.flow(jsonLine(kind, fields));
  }

  /** The result as one JSON document. Left out in the other formats. */
  document(kind: string, fields: Readonly<Record<string, JsonValue>>): void {
    if (this.format === "json") this.#options.stdout.write(jsonDocument(kind, fields));
  }

  /** Words about the work, on stderr. Left out with `-q`. */
  note(text: string): void {
    if (!this.#options.quiet) this.#options.stderr.write(`${inert(text, this.paintError)}\n`);
  }

  /** How far the work is, on stderr: only for a person who waits, at a terminal. */
  progress(text: string): void {
    if (this.#options.stderr.isTTY === true && !this.#options.quiet) {
      this.#options.stderr.write(`  ${this.paintError("dim", inert(text, this.paintError))}\n`);
    }
  }

  /** What happened inside, on stderr, with `-v`. */
  trace(text: string): void {
    if (this.#options.verbose) this.#options.stderr.write(`- ${inert(text, this.paintError)}\n`);
  }

  /** Text on stderr, whatever was asked for. */
  error(text: string): void {
    this.#options.stderr.write(text);
  }
}
