/** Limits the rate at which the screen is redrawn. */
export class FrameScheduler {
  readonly #intervalMs: number;
  readonly #listeners: Set<() => void> = new Set();
  #frame = 0;
  #lastAtMs = -Infinity;
  #timer: NodeJS.Timeout | null = null;

  constructor(framesPerSecond: number) {
    this.#intervalMs = 1000 / framesPerSecond;
  }

  /** Schedules a frame, at least one interval after the previous one. */
  request(): void {
    if (this.#timer !== null) return;
    const waitMs = this.#lastAtMs + this.#intervalMs - performance.now();
    // Always asynchronous, so that all changes of one event loop iteration share a frame.
    this.#timer = setTimeout(() => this.#draw(), Math.max(0, waitMs));
  }

  stop(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#listeners.clear();
  }

  /** For `useSyncExternalStore`. */
  readonly subscribe: (listener: () => void) => () => void = (listener) => {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  };

  /** For `useSyncExternalStore`: the number of the current frame. */
  readonly frame: () => number = () => this.#frame;

  #draw(): void {
    this.#timer = null;
    this.#lastAtMs = performance.now();
    this.#frame += 1;
    for (const listener of this.#listeners) {
      listener();
    }
  }
}
