import { bindingOf } from "../controls/keymap.ts";
import { stepsForKey } from "../controls/playback.ts";
import type { ScreenSize } from "../screens/model.ts";
import { truncate } from "../text/format.ts";
import type { Paint } from "../text/paint.ts";
import { Page } from "./page.ts";
import { PANEL_TERMINAL_SIZES } from "./step-lines.ts";

interface StorySummary {
  readonly name: string;
  readonly question: string;
}

export interface Chapter<Story> {
  readonly title: string;
  readonly stories: readonly Story[];
}

/**
 * A menu of the Raft course's stories, grouped by chapter. Each story answers one question about
 * Raft. The menu's result is the story that the user picks.
 */
export class CourseMenu<Story extends StorySummary> extends Page<Story> {
  readonly #chapters: readonly Chapter<Story>[];
  readonly #stories: readonly Story[];
  #selectedIndex = 0;

  /** @param selected - the index of the initially selected story, counted across all chapters */
  constructor(chapters: readonly Chapter<Story>[], selected: number) {
    super();
    this.#chapters = chapters;
    this.#stories = chapters.flatMap(({ stories }) => stories);
    this.#moveSelection(selected);
  }

  /**
   * Handles a key press. `q` and Escape end the menu with exit code 0, and Enter returns the
   * selected story. To move the selection, the menu reuses the dashboard's key bindings for
   * stepping backward and forward through a slow-motion playback.
   */
  protected pressKey(name: string): void {
    if (name === "q" || name === "escape") this.end(0);
    else if (name === "enter") this.end(this.#stories[this.#selectedIndex] ?? 0);
    else if (bindingOf("slow", name)?.action === "stepPlayback") {
      this.#moveSelection(stepsForKey(name));
    }
  }

  protected body({ columns, rows }: ScreenSize, paint: Paint): readonly string[] {
    const width = Math.max(...this.#stories.map(({ name }) => name.length));
    const lines: string[] = [];
    let selectedRow = 0;
    for (const [at, { title, stories }] of this.#chapters.entries()) {
      lines.push(paint.tone("bold", truncate(` ${at + 1}. ${title}`, columns)));
      for (const story of stories) {
        const isSelected = story === this.#stories[this.#selectedIndex];
        if (isSelected) selectedRow = lines.length;
        const text = ` ${isSelected ? ">" : " "} ${story.name.padEnd(width)} ${story.question}`;
        lines.push(paint.tone(isSelected ? "accent" : "plain", truncate(text, columns)));
      }
    }
    const visibleCount = Math.max(1, rows - 4);
    const firstVisibleRow = Math.max(
      0,
      Math.min(selectedRow - Math.floor(visibleCount / 2), lines.length - visibleCount),
    );
    const scrollHint = (text: string, hasMore: boolean): string =>
      hasMore ? paint.tone("dim", truncate(text, columns)) : "";
    const title = ` A course in Raft: ${this.#stories.length} stories, each of which answers one question`;
    const sizeHint = ` The panel with the rules of Figure 2 needs a terminal of ${PANEL_TERMINAL_SIZES}.`;
    return [
      paint.tone("accent", truncate(title, columns)),
      paint.tone("dim", truncate(sizeHint, columns)),
      scrollHint("   ↑ more", firstVisibleRow > 0),
      ...lines.slice(firstVisibleRow, firstVisibleRow + visibleCount),
      scrollHint("   ↓ more", firstVisibleRow + visibleCount < lines.length),
    ];
  }

  protected keyHints(): string[] {
    return ["↑↓ choose", "Enter play", "q quit"];
  }

  #moveSelection(steps: number): void {
    this.#selectedIndex = Math.max(
      0,
      Math.min(this.#selectedIndex + steps, this.#stories.length - 1),
    );
  }
}
