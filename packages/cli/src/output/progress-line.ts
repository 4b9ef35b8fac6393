import type { TextSink } from "./printer.ts";

const INTERVAL_MS = 250;
const CLEAR = "\r\u001B[K";

/** A status line that is redrawn in place. Writes nothing unless the sink is a terminal. */
export class ProgressLine {
  readonly #sink: TextSink;
  readonly #isEnabled: boolean;
  #text: () => string = () => "";
  #timer: NodeJS.Timeout | null = null;

  constructor(sink: TextSink, isQuiet: boolean) {
    this.#sink = sink;
    this.#isEnabled = sink.isTTY === true && !isQuiet;
  }

  /** Draws the result of `text` now and four times a second. */
  show(text: () => string): void {
    if (!this.#isEnabled) return;
    this.#text = text;
    this.#draw();
    this.#timer ??= setInterval(() => this.#draw(), INTERVAL_MS).unref();
  }

  /** Clears the line, lets `write` print permanent output, and redraws the line below it. */
  printAbove(write: () => void): void {
    if (this.#timer !== null) this.#sink.write(CLEAR);
    write();
    if (this.#timer !== null) this.#draw();
  }

  /** Clears the line and stops redrawing. */
  end(): void {
    if (this.#timer === null) return;
    clearInterval(this.#timer);
    this.#timer = null;
    this.#sink.write(CLEAR);
  }

  [Symbol.dispose](): void {
    this.end();
  }

  #draw(): void {
    this.#sink.write(CLEAR + this.#text());
  }
}
