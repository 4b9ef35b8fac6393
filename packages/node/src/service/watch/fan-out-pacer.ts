import type { Clock, Timer } from "../../ports/clock.ts";

/**
 * A fan-out is "wide" if one change needs at least this many messages. Only wide fan-outs are
 * delayed.
 */
const WIDE_FAN_OUT_MIN_MESSAGES = 20;
/**
 * How much each notified connection adds to the pause after a wide fan-out. It is a few times the
 * cost of a socket write.
 */
const PAUSE_MS_PER_CONNECTION = 0.05;
/**
 * How much each watch that gets its own message adds to the pause. Such a message costs the client
 * more than it costs the node.
 */
const PAUSE_MS_PER_WATCH = 0.125;
const PAUSE_MAX_MS = 25;

/**
 * A watcher. `sink` is its connection. With `sendsMessagePerWatch`, each watch on that connection gets a
 * separate message.
 */
interface PacedWatcher {
  readonly sink: { readonly sendsMessagePerWatch?: boolean };
}

/**
 * Spaces out watch notifications that fan out to many messages. Each message has a fixed cost
 * however few events it carries, so after one wide fan-out the next waits briefly and carries more
 * events. A change after a quiet period is sent at once, and so is any change that needs few
 * messages.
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

  /** Notifies the watchers that one change has woken, now or at the end of the pause. */
  notifyOrDelay(watchers: readonly W[]): void {
    if (
      watchers.length < WIDE_FAN_OUT_MIN_MESSAGES ||
      pausesByRecipient(watchers).size < WIDE_FAN_OUT_MIN_MESSAGES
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
