const PROGRESS_INTERVAL_MS = 250;
const LOG_INTERVAL_MS = 15_000;
const CLEAR_LINE = "\r\u001b[K";

/** A status line that is redrawn in place. Off a terminal, it is logged now and then. */
export class ProgressLine {
  readonly #stream = process.stderr;
  readonly #isJson: boolean;
  #timer: NodeJS.Timeout | null = null;

  /** A program that asks for JSON gets no progress. */
  constructor(isJson: boolean) {
    this.#isJson = isJson;
  }

  show(line: () => string): void {
    this.clear();
    if (!this.#stream.isTTY) {
      if (!this.#isJson) this.#timer = setInterval(() => this.print(line()), LOG_INTERVAL_MS);
      return;
    }
    this.#timer = setInterval(() => {
      this.#stream.write(`${CLEAR_LINE}${line().slice(0, this.#stream.columns - 1)}`);
    }, PROGRESS_INTERVAL_MS);
  }

  clear(): void {
    if (this.#timer === null) return;
    clearInterval(this.#timer);
    this.#timer = null;
    if (this.#stream.isTTY) this.#stream.write(CLEAR_LINE);
  }

  /** Prints `text` above the status line. */
  print(text: string): void {
    const isDrawn = this.#timer !== null && this.#stream.isTTY;
    this.#stream.write(`${isDrawn ? CLEAR_LINE : ""}${text}\n`);
  }
}
