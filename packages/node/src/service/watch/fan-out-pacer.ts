import type { Clock, Timer } from "../../ports/clock.ts";

/**
 * Notifications of a change are paced only if they take at least this many messages. After sending
 * such a batch, the node pauses before it sends the next one.
 */
const PACING_THRESHOLD_MESSAGES = 20;
/**
 * The pause grows by this much for each connection that was notified. The value is a few times the
 * duration of a socket write.
 */
const PAUSE_MS_PER_CONNECTION = 0.05;
/**
 * Some connections need a separate message for each watch. For those, the pause grows by this much
 * per watch instead. Processing such a message takes the client longer than sending it takes the
 * node.
 */
const PAUSE_MS_PER_WATCH = 0.125;
const PAUSE_MAX_MS = 25;

/**
 * A watcher. `sink` is its connection. With `sendsMessagePerWatch`, each watch on that connection
 * gets a separate message.
 */
interface PacedWatcher {
  readonly sink: { readonly sendsMessagePerWatch?: boolean };
}

/**
 * Paces watch notifications when one change fans out to many messages. Each message has a fixed
 * cost, however few events it carries. So after sending a large batch of messages, the pacer pauses
 * briefly, and events accumulate for the next batch. A change after a quiet period is sent at once,
 * and so is any change that needs few messages.
 */
export class FanOutPacer<W extends PacedWatcher> {
  readonly #clock: Clock;
  readonly #notify: (watcher: W) => void;
  #delayedWatchers: W[] = [];
  #pauseEndMs = Number.NEGATIVE_INFINITY;
  #timer: Timer | null = null;

  constructor(clock: Clock, notify: (watcher: W) => void) {
    this.#clock = clock;
    this.#notify = notify;
  }

  /** Notifies the watchers affected by one change, either now or at the end of the pause. */
  notifyOrDelay(watchers: readonly W[]): void {
    if (
      watchers.length < PACING_THRESHOLD_MESSAGES ||
      pausesByRecipient(watchers).size < PACING_THRESHOLD_MESSAGES
    ) {
      for (const watcher of watchers) this.#notify(watcher);
      return;
    }
    for (const watcher of watchers) this.#delayedWatchers.push(watcher);
    const leftMs = this.#pauseEndMs - this.#clock.nowMs();
    if (leftMs <= 0) this.flush();
    else this.#timer ??= this.#clock.after(leftMs, () => this.flush());
  }

  /** Notifies the waiting watchers now. */
  flush(): void {
    const delayedWatchers = this.#delayedWatchers;
    this.clear();
    const pauseMs = [...pausesByRecipient(delayedWatchers).values()].reduce(
      (sum, ms) => sum + ms,
      0,
    );
    this.#pauseEndMs = this.#clock.nowMs() + Math.min(PAUSE_MAX_MS, pauseMs);
    for (const watcher of delayedWatchers) this.#notify(watcher);
  }

  /** Forgets the waiting watchers. */
  clear(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#delayedWatchers = [];
  }
}

/**
 * Maps each message recipient to the time that it adds to the pause, in ms. The recipient is the
 * connection, or the watcher if each watch gets a separate message.
 */
function pausesByRecipient(watchers: readonly PacedWatcher[]): Map<object, number> {
  const pauses = new Map<object, number>();
  for (const watcher of watchers) {
    if (watcher.sink.sendsMessagePerWatch === true) pauses.set(watcher, PAUSE_MS_PER_WATCH);
    else pauses.set(watcher.sink, PAUSE_MS_PER_CONNECTION);
  }
  return pauses;
}
