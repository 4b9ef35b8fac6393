import { EventEmitter, once } from "node:events";

import { visibleLines, visibleText } from "@quorate/wire/text";

import type { Hints } from "../shell/hints.ts";
import { type Painter, painterFor, TONE_CODES } from "./colors.ts";
import { jsonDocument, jsonLine, type JsonValue } from "./json.ts";
import { boxedTable, fittedTable, type Table, tabSeparated } from "./table.ts";
import { wrapProse } from "./wrap-prose.ts";

export const OUTPUT_FORMATS = ["simple", "table", "json"] as const;
export type OutputFormat = (typeof OUTPUT_FORMATS)[number];

/** A destination for output: stdout, stderr, or an object that captures the output in a test. */
export interface TextSink {
  readonly isTTY?: boolean;
  /** The terminal's width. */
  readonly columns?: number;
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
  /** Whether to print only results and errors (`-q`). */
  readonly quiet: boolean;
  /** Also logs to stderr how the target cluster was chosen and how each node replied. */
  readonly verbose: boolean;
}

/** The escape sequences that a {@link Painter} emits. */
const COLOR_SEQUENCE_PATTERN = new RegExp(
  String.raw`(${String.fromCharCode(27)}\[(?:0|${Object.values(TONE_CODES).join("|")})m)`,
  "u",
);

/**
 * Escapes all terminal controls except this program's colours, since text may contain user data.
 */
function terminalSafe(text: string, paint: Painter, escapeControls = visibleLines): string {
  const isColored = paint("dim", "x") !== "x";
  const parts = isColored ? text.split(COLOR_SEQUENCE_PATTERN) : [text];
  return parts.map((part, at) => (at % 2 === 1 ? part : escapeControls(part))).join("");
}

/**
 * Writes results to stdout and diagnostics to stderr. In JSON format, lines and tables are
 * suppressed, and the result is printed as a single JSON document.
 */
export class Printer {
  readonly format: OutputFormat;
  readonly isTerminal: boolean;
  readonly isHex: boolean;
  readonly paint: Painter;
  /** Colours text for stderr, as `paint` does for stdout. */
  readonly paintError: Painter;
  /**
   * Rewrites the commands that messages suggest, so that they invoke the program as the user did
   * and select the same cluster.
   */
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

  /** Prints a line of the result. Omitted in JSON and with `-q`. */
  line(text: string): void {
    if (this.format === "json" || this.#options.quiet) return;
    this.#options.stdout.write(`${terminalSafe(text, this.paint)}\n`);
  }

  /** Like {@link line}, but a terminal gets it wrapped between words. Not for stored values. */
  prose(text: string): void {
    this.line(this.#wrap(text));
  }

  /** A terminal whose size is unknown reports 0. */
  get #width(): number {
    const { columns = 0 } = this.#options.stdout;
    return this.isTerminal && columns > 0 ? columns : Infinity;
  }

  #wrap(text: string): string {
    return this.#width === Infinity ? text : wrapProse(text, this.#width, this.hints.commandPrefix);
  }

  /**
   * Prints a table. Omitted in JSON. When stdout is not a terminal, the `scripted` layout prints
   * tab-separated rows, while the `readable` layout keeps the headings and alignment.
   */
  table(table: Table, layout: "scripted" | "readable" = "scripted"): void {
    if (this.format === "json") return;
    const rows = table.rows.map((cells) =>
      cells.map((cell) => terminalSafe(cell, this.paint, visibleText)),
    );
    for (const line of this.#layOut({ ...table, rows }, layout)) {
      this.#options.stdout.write(`${line}\n`);
    }
  }

  #layOut(table: Table, layout: "scripted" | "readable"): string[] {
    if (this.format === "table") return boxedTable(table);
    if (!this.isTerminal && layout === "scripted") return tabSeparated(table);
    return fittedTable(table, this.#width, (line) => this.#wrap(line));
  }

  /** Writes bytes to stdout unchanged. */
  bytes(value: string | Uint8Array): void {
    this.#options.stdout.write(value);
  }

  /** Like `bytes`, with backpressure: resolves once stdout can accept more. */
  async writeAndDrain(chunk: string | Uint8Array): Promise<void> {
    const { stdout } = this.#options;
    const canAcceptMore = stdout.write(chunk) !== false;
    if (canAcceptMore || !(stdout instanceof EventEmitter)) return;
    // Ignore a write error here. The error handler on stdout decides whether the command continues.
    await once(stdout, "drain").catch(() => undefined);
  }

  /**
   * Prints one result as a line of JSON, for commands that stream their results. Omitted in the
   * other formats.
   */
  async printJsonLine(kind: string, fields: Readonly<Record<string, JsonValue>>): Promise<void> {
    if (this.format === "json") await this.writeAndDrain(jsonLine(kind, fields));
  }

  /** Prints the result as one JSON document. Omitted in the other formats. */
  printJsonDocument(kind: string, fields: Readonly<Record<string, JsonValue>>): void {
    if (this.format === "json") this.#options.stdout.write(jsonDocument(kind, fields));
  }

  /** Prints a diagnostic to stderr. Omitted with `-q`. */
  note(text: string): void {
    if (!this.#options.quiet) {
      this.#options.stderr.write(`${terminalSafe(text, this.paintError)}\n`);
    }
  }

  /** Prints progress to stderr, only on a terminal. */
  progress(text: string): void {
    if (this.#options.stderr.isTTY === true && !this.#options.quiet) {
      this.#options.stderr.write(
        `  ${this.paintError("dim", terminalSafe(text, this.paintError))}\n`,
      );
    }
  }

  /** Like {@link progress}, but erases the text when `work` ends. */
  async progressDuring<T>(text: string, work: () => Promise<T>): Promise<T> {
    const { stderr, quiet } = this.#options;
    if (stderr.isTTY !== true || quiet) return work();
    stderr.write(`  ${this.paintError("dim", terminalSafe(text, this.paintError))}`);
    try {
      return await work();
    } finally {
      stderr.write(`\r  ${" ".repeat(text.length)}\r`);
    }
  }

  /** Prints debugging detail to stderr, only with `-v`. */
  trace(text: string): void {
    if (this.#options.verbose) {
      this.#options.stderr.write(`- ${terminalSafe(text, this.paintError)}\n`);
    }
  }

  /** Writes to stderr, regardless of format and `-q`. */
  error(text: string): void {
    this.#options.stderr.write(text);
  }
}
