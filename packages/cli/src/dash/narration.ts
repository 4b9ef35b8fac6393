import type { Audience, Passage } from "../lab/story.ts";

/** How long a scene stays where the story is not stepped, in ms. */
const SCENE_MS = 2000;

/** A story of the lab, as the dashboard shows it below the nodes. */
export class Narration implements Audience {
  readonly passages: Passage[] = [];
  /** What the user can do now. */
  prompt = "";
  /** The last logs were of simulated nodes: the real ones have no part in this scene. */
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
    this.prompt = "n goes on";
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

  /** Nobody watches any more: nothing waits. */
  leave(): void {
    this.#hasLeft = true;
    this.goOn();
  }
}
