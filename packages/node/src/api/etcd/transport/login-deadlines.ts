import { LIMITS } from "@quorate/wire";
import type { Clock, Timer } from "../../../ports/clock.ts";

/** This long before the deadline, a client is told to use a new connection, which it does without an error. */
const NOTICE_MS = 5000;
/** A connection is not closed for a newer one during this time. */
const GRACE_MS = 1000;
/** A login that waits for a busy node is not late by its client's fault, and has this long. */
const SERVED_MAX_MS = 60_000;

export interface Stranger {
  /** The name of its host. */
  readonly source: string;
  /** `served` if a call waits for the node, as a login does. `open` if its calls only wait for the client. */
  readonly activity: "idle" | "open" | "served";
  /** Whether it is charged to the memory budget. The listener bounds the number of the others. */
  readonly isAdmitted: boolean;
  /** Returns false if the budget has no room for it. */
  tryAdmit(): boolean;
  /** Closes it now, and tells the client which calls it can retry. */
  evict(): void;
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
    const expire = (): void => {
      const isSpared =
        stranger.activity === "served" && clock.nowMs() < entry.sinceMs + SERVED_MAX_MS;
      if (isSpared) entry.timer = clock.after(NOTICE_MS, expire);
      else stranger.disconnect();
    };
    const notify = (): void => {
      entry.timer = clock.after(NOTICE_MS, expire);
      stranger.retire();
    };
    const entry = {
      sinceMs: clock.nowMs(),
      timer: clock.after(LIMITS.loginMs.value - NOTICE_MS, notify),
    };
    this.#waiting.set(stranger, entry);
  }

  remove(stranger: Stranger): void {
    this.#waiting.get(stranger)?.timer.cancel();
    this.#waiting.delete(stranger);
  }

  /**
   * Admits `stranger`, if necessary in the place of others. Only for a connection that is in use: an
   * evicted client reconnects at once, so unused ones would evict each other without end.
   */
  findRoom(stranger: Stranger): boolean {
    while (!stranger.tryAdmit()) if (!this.#evictIdlest(stranger.source)) return false;
    return true;
  }

  /**
   * Takes the oldest of the idlest, from `source` if that has any connections, because its own share may
   * be what is full. Returns false if all are too new, or are being served.
   */
  #evictIdlest(source: string): boolean {
    const staleMs = this.#clock.nowMs() - GRACE_MS;
    const all = [...this.#waiting].filter(([one]) => one.isAdmitted);
    const own = all.filter(([one]) => one.source === source);
    const stale = (own.length > 0 ? own : all).flatMap(([one, { sinceMs }]) =>
      sinceMs <= staleMs ? [one] : [],
    );
    const victim =
      stale.find((one) => one.activity === "idle") ?? stale.find((one) => one.activity === "open");
    victim?.evict();
    return victim !== undefined;
  }
}
