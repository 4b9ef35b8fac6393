import { once } from "node:events";
import { createInterface, type Interface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";

import type { CommandContext } from "../input/context.ts";
import type { Tone } from "../output/colors.ts";
import { passageLines } from "../dash/narration/passage-lines.ts";
import type { Audience, Passage } from "../dash/narration/audience.ts";

/** When a story continues: immediately, after a reading delay or Enter, or only after Enter. */
export type Pace = "fast" | "reading" | "step";

const COLUMNS = 79;
const TONES: Readonly<Partial<Record<Passage["kind"], Tone>>> = {
  title: "strong",
  legend: "dim",
  quote: "warning",
  check: "good",
};

/** How long each scene is shown at the `reading` pace. */
const READING_MS = 20_000;

/** Prints a story as it is played. */
export class TerminalAudience implements Audience {
  readonly #context: CommandContext;
  readonly #pace: Pace;
  readonly #signal: AbortSignal;
  readonly #input: Interface | null;
  readonly #lines: AsyncIterator<string> | null;
  #entered: Promise<unknown> | null = null;

  constructor(context: CommandContext, pace: Pace, signal: AbortSignal) {
    this.#context = context;
    this.#pace = pace;
    this.#signal = signal;
    this.#input =
      pace === "fast" ? null : createInterface({ input: context.stdin, terminal: false });
    this.#lines = this.#input?.[Symbol.asyncIterator]() ?? null;
  }

  hear(passage: Passage): void {
    const { printer } = this.#context;
    const { kind } = passage;
    const tone = TONES[kind];
    if (kind !== "quote" && kind !== "check") printer.line("");
    for (const line of passageLines({ kind, text: printer.hints.in(passage.text) }, COLUMNS)) {
      printer.line(tone === undefined ? line : printer.paint(tone, line));
    }
  }

  async pause(): Promise<void> {
    if (this.#lines === null) return;
    const { printer } = this.#context;
    const isTimed = this.#pace === "reading";
    printer.line(
      printer.paint(
        "dim",
        `  Press Enter to continue${isTimed ? ` (or wait ${READING_MS / 1000} s)` : ""}, Ctrl-C to quit.`,
      ),
    );
    this.#signal.throwIfAborted();
    this.#entered ??= this.#lines.next().then(() => (this.#entered = null));
    const over = new AbortController();
    const { signal } = over;
    const timed = isTimed ? [sleep(READING_MS, null, { signal })] : [];
    await Promise.race([this.#entered, once(this.#signal, "abort", { signal }), ...timed]);
    over.abort();
    this.#signal.throwIfAborted();
  }

  [Symbol.dispose](): void {
    this.#input?.close();
  }
}
