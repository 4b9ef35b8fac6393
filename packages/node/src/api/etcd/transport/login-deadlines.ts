import type { Clock, Timer } from "../../../ports/clock.ts";
import { LOGIN_DEADLINE_MS } from "../../native/request-gate.ts";

/** This long before the deadline, a client is told to use a new connection, which it does without an error. */
const NOTICE_MS = 5000;
/** A connection is not closed for a newer one during this time. */
const GRACE_MS = 1000;

export interface Stranger {
  /** The name of its host. */
  readonly source: string;
  /** Tells the client to start no more calls here. */
  retire(): void;
  disconnect(): void;
}

/** The connections without a valid user. Each is closed unless it gets one in time. */
export class LoginDeadlines {
  readonly #clock: Clock;
  /** Ordered by age. */
  readonly #waiting = new Map<Stranger, { readonly sinceMs: number; timer: Timer }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(stranger: Stranger): void {
    if (this.#waiting.has(stranger)) return;
    const clock = this.#clock;
    const notify = (): void => {
      entry.timer = clock.after(NOTICE_MS, () => stranger.disconnect());
      stranger.retire();
    };
    const entry = {
      sinceMs: clock.nowMs(),
      timer: clock.after(LOGIN_DEADLINE_MS - NOTICE_MS, notify),
    };
    this.#waiting.set(stranger, entry);
  }

  remove(stranger: Stranger): void {
    this.#waiting.get(stranger)?.timer.cancel();
    this.#waiting.delete(stranger);
  }

  /**
   * Closes the oldest connection, preferably from `source`, so that holding connections open keeps nobody
   * from logging in. Returns false if all are too new.
   */
  closeOldest(source: string): boolean {
    const staleMs = this.#clock.nowMs() - GRACE_MS;
    const stale = [...this.#waiting].flatMap(([one, { sinceMs }]) =>
      sinceMs <= staleMs ? [one] : [],
    );
    const victim = stale.find((one) => one.source === source) ?? stale[0];
    victim?.disconnect();
    return victim !== undefined;
  }
}
