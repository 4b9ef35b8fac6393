import { characterKeyName, type PressedKey, specialKeyName } from "../controls/keymap.ts";
import type { DrawingStyle } from "../screens/frame.ts";
import type { ScreenSize } from "../screens/model.ts";
import type { Interactive } from "../terminal/interactive.ts";
import { toAscii } from "../text/ascii.ts";
import { fitPainted } from "../text/format.ts";
import { createPaint, type Paint } from "../text/paint.ts";
import { blankLines } from "../widgets/layout.ts";

/**
 * Base class for a full-screen page with one line of key hints at the bottom. `ended` resolves with
 * the page's result, or with the exit code 0 if the user presses Ctrl-C.
 */
export abstract class Page<Result> implements Interactive {
  readonly #ended = Promise.withResolvers<Result | 0>();
  readonly #listeners = new Set<() => void>();

  get ended(): Promise<Result | 0> {
    return this.#ended.promise;
  }

  end(result: Result | 0): void {
    this.#ended.resolve(result);
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  press(input: string, key: PressedKey): void {
    const special = specialKeyName(input, key);
    for (const name of special === null ? Array.from(input, characterKeyName) : [special]) {
      if (name === "ctrl+c") this.end(0);
      else this.pressKey(name === "\r" ? "enter" : name);
    }
    this.notifyListeners();
  }

  lines({ columns, rows }: ScreenSize, style: DrawingStyle): readonly string[] {
    const paint = createPaint(style.colours);
    const body = this.body({ columns, rows: rows - 1 }, paint).slice(0, rows - 1);
    const hints = this.keyHints();
    // The last hint says how to leave, so it is never dropped.
    while (hints.length > 1 && hints.join("  ").length >= columns) hints.splice(-2, 1);
    const keys = hints.map((hint) => hint.replace(/^\S+/u, (name) => paint.tone("accent", name)));
    const footer = fitPainted(` ${keys.join("  ")}`, columns);
    const lines = [...body, ...blankLines(rows - 1 - body.length), footer];
    return style.ascii ? lines.map(toAscii) : lines;
  }

  protected notifyListeners(): void {
    for (const listener of this.#listeners) listener();
  }

  protected abstract pressKey(name: string): void;
  protected abstract body(size: ScreenSize, paint: Paint): readonly string[];
  protected abstract keyHints(): string[];
}
