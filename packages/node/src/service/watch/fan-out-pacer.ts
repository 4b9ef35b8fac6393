import type { Clock, Timer } from "../../ports/clock.ts";

/** A change for fewer connections than this is never delayed. */
const WIDE_MIN_SINKS = 20;
/** The pause after a wide fan-out: a few times what a socket write costs, for each connection. */
const PAUSE_MS_PER_SINK = 0.05;
const PAUSE_MAX_MS = 25;

/** A watcher, and the connection that it belongs to. */
interface Notified {
  readonly sink: object;
}

/**
 * Spaces out the notifications that go to many connections. Each costs a socket write however few
 * events it carries, so after one such round the next waits briefly and carries more. A change
 * after a quiet period is sent at once, and so is any change that few connections watch.
 */
export class FanOutPacer<W extends Notified> {
  readonly #clock: Clock;
  readonly #notify: (watcher: W) => void;
  #held: W[] = [];
  #pauseEndMs = Number.NEGATIVE_INFINITY;
  #timer: Timer | null = null;

  constructor(clock: Clock, notify: (watcher: W) => void) {
    this.#clock = clock;
    this.#notify = notify;
  }

  /** Notifies the watchers that one change has woken, now or at the end of the pause. */
  add(watchers: readonly W[]): void {
    if (watchers.length < WIDE_MIN_SINKS || countSinks(watchers) < WIDE_MIN_SINKS) {
      for (const watcher of watchers) this.#notify(watcher);
      return;
    }
    for (const watcher of watchers) this.#held.push(watcher);
    const leftMs = this.#pauseEndMs - this.#clock.nowMs();
    if (leftMs <= 0) this.release();
    else this.#timer ??= this.#clock.after(leftMs, () => this.release());
  }

  /** Notifies the waiting watchers now. */
  release(): void {
    const held = this.#held;
    this.clear();
    const pauseMs = Math.min(PAUSE_MAX_MS, countSinks(held) * PAUSE_MS_PER_SINK);
    this.#pauseEndMs = this.#clock.nowMs() + pauseMs;
    for (const watcher of held) this.#notify(watcher);
  }

  /** Forgets the waiting watchers. */
  clear(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#held = [];
  }
}

function countSinks(watchers: readonly Notified[]): number {
  const sinks = new Set<object>();
  for (const { sink } of watchers) sinks.add(sink);
  return sinks.size;
}
