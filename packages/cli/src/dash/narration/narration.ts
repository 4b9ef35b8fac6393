import type { Audience, Passage } from "./audience.ts";

/** How long each scene is shown when the story advances automatically. */
const SCENE_MS = 2000;

/** A lab story, shown below the nodes. */
export class Narration implements Audience {
  readonly passages: Passage[] = [];
  /** What the user can do now. */
  prompt = "";
  /** Whether the current scene uses simulated nodes instead of the real ones. */
  isSimulated = false;
  readonly #isStepped: boolean;
  #hasLeft = false;
  #resume: () => void = () => undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(isStepped: boolean) {
    this.#isStepped = isStepped;
  }

  hear(passage: Passage): void {
    if (passage.kind === "logs" || passage.kind === "simulated") {
      this.isSimulated = passage.kind === "simulated";
    }
    // The screen draws the logs of real nodes itself.
    if (passage.kind !== "logs" && passage.kind !== "legend") this.passages.push(passage);
  }

  pause(): Promise<void> {
    if (this.#hasLeft) return Promise.resolve();
    this.prompt = "n continues";
    if (!this.#isStepped) this.#timer = setTimeout(() => this.goOn(), SCENE_MS);
    return new Promise((resolve) => {
      this.#resume = () => {
        this.#resume = () => undefined;
        this.prompt = "";
        resolve();
      };
    });
  }

  goOn(): void {
    clearTimeout(this.#timer);
    this.#resume();
  }

  end(text: string): void {
    this.hear({ kind: "text", text });
    this.isSimulated = false;
    this.prompt = "← rewinds, q quits";
  }

  /** The viewer has quit, so the story no longer pauses. */
  leave(): void {
    this.#hasLeft = true;
    this.goOn();
  }
}
