import type { Clock, Timer } from "../ports/clock.ts";

const ROUND_INTERVAL_MS = 1000;

/** How often an unchanged message is logged again. */
const REMINDER_MS = 60_000;

/** Runs `round` at once, and then repeatedly, with a pause of one second between runs. */
export class PollLoop {
  readonly #clock: Clock;
  readonly #round: () => Promise<void>;
  #timer: Timer | null = null;
  #isStopped = false;
  #lastLogged: { readonly topic: string; readonly atMs: number } | null = null;

  /** `round` must not reject. */
  constructor(clock: Clock, round: () => Promise<void>) {
    this.#clock = clock;
    this.#round = round;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  start(): void {
    void this.#run();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /**
   * Returns true if `text` differs from the last logged message (ignoring durations such as "5 s"),
   * or if a reminder is due.
   */
  shouldLog(text: string): boolean {
    const topic = text.replaceAll(/\b\d+ s\b/gu, "");
    const atMs = this.#clock.nowMs();
    if (this.#lastLogged?.topic === topic && atMs - this.#lastLogged.atMs < REMINDER_MS) {
      return false;
    }
    this.#lastLogged = { topic, atMs };
    return true;
  }

  async #run(): Promise<void> {
    await this.#round();
    if (!this.#isStopped) this.#timer = this.#clock.after(ROUND_INTERVAL_MS, () => this.start());
  }
}
