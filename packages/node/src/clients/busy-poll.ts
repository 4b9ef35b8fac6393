import type { Clock } from "../ports/clock.ts";

/** A client that asks again within this time is on the same machine, and waits for nothing else. */
const GAP_MAX_MS = 0.15;
/** So many such reads in a row show a habit. */
const READS_MIN = 32;
/** An empty turn of the loop takes a microsecond or two. */
const TURNS_MAX = 64;

/**
 * Keeps the loop awake for a moment where one client asks for one stale read after the other: to fall asleep and
 * be woken takes longer than such a read. Beside other readers it does not, since they need the processors.
 */
export class BusyPoll {
  readonly #clock: Clock;
  #client: object | null = null;
  #lastMs = 0;
  #reads = 0;
  #turnsLeft = 0;
  readonly #turn = (): void => {
    this.#turnsLeft -= 1;
    if (this.#turnsLeft > 0) this.#clock.soon(this.#turn);
  };

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** `client` has asked for a stale read. */
  asked(client: object): void {
    if (client !== this.#client) {
      this.#client = client;
      this.#reads = 0;
      return;
    }
    const nowMs = this.#clock.nowMs();
    const isQuick = nowMs - this.#lastMs <= GAP_MAX_MS;
    this.#lastMs = nowMs;
    // One slow read, as at a tick or a collection, does not end the habit.
    this.#reads = isQuick ? Math.min(this.#reads + 1, 2 * READS_MIN) : this.#reads >> 1;
    if (this.#reads < READS_MIN) return;
    if (this.#turnsLeft === 0) this.#clock.soon(this.#turn);
    this.#turnsLeft = TURNS_MAX;
  }
}
