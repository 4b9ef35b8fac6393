import { setTimeout as sleep } from "node:timers/promises";

const STEP_MS = 100;

/** The tour's text above the live view. */
export interface Caption {
  readonly title: string;
  readonly texts: readonly string[];
  /** What the user can do now. */
  readonly prompt: string;
  /** Whether the tour is over, and the user may change the cluster. */
  readonly isLast: boolean;
}

/** Connects the tour, which speaks and pauses, with the dashboard, which shows it and continues it. */
export class Guide {
  caption: Caption = { title: "Tour", texts: [], prompt: "", isLast: false };
  #isHeld = false;
  readonly #isStepped: boolean;
  #leftMs = 0;

  constructor(isStepped: boolean) {
    this.#isStepped = isStepped;
  }

  say(title: string, text: string): void {
    this.caption = { title, texts: [text], prompt: "space freezes", isLast: false };
  }

  async pause(readingMs: number, signal: AbortSignal): Promise<void> {
    const { caption } = this;
    this.caption = { ...caption, prompt: `Enter continues, ${caption.prompt}` };
    this.#leftMs = this.#isStepped ? Infinity : readingMs;
    while (this.#leftMs > 0) {
      await sleep(STEP_MS, null, { signal });
      if (!this.#isHeld) this.#leftMs -= STEP_MS;
    }
    this.caption = caption;
  }

  /** While the user has frozen the screen or looks at another page, no pause ends by itself. */
  hold(isHeld: boolean): void {
    this.#isHeld = isHeld;
  }

  goOn(): void {
    this.#leftMs = 0;
  }

  handOver(title: string, texts: readonly string[]): void {
    this.caption = { title, texts, prompt: "↑↓ selects a node", isLast: true };
  }
}
