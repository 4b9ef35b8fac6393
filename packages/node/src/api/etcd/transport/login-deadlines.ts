import type { Clock, Timer } from "../../../ports/clock.ts";
import { LOGIN_DEADLINE_MS } from "../../native/request-gate.ts";

/** This long before the deadline, a client is told to use a new connection, which it does without an error. */
const NOTICE_MS = 5000;
/** A connection is not closed for a newer one during this time. */
const GRACE_MS = 1000;
/** A login that waits for a busy node is not late by its client's fault, and has this long. */
const SERVED_MAX_MS = 60_000;
const RETRY_MS = 100;

export interface Stranger {
  /** The name of its host. */
  readonly source: string;
  /** `served` if a call waits for the node, as a login does. `open` if its calls only wait for the client. */
  readonly activity: "idle" | "open" | "served";
  /** Whether it is new, and fits only if another connection goes. */
  readonly lacksRoom: boolean;
  /** Charges it to the memory budget and starts its deadline. Returns false if there is no room. */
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
  /** New connections that wait for room, and since when. The listener bounds their number. */
  readonly #queue = new Map<Stranger, number>();
  #isRetryScheduled = false;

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
      timer: clock.after(LOGIN_DEADLINE_MS - NOTICE_MS, notify),
    };
    this.#waiting.set(stranger, entry);
  }

  remove(stranger: Stranger): void {
    this.#waiting.get(stranger)?.timer.cancel();
    this.#waiting.delete(stranger);
    this.#queue.delete(stranger);
  }

  /**
   * Admits a new connection, now or in its turn. A refusal would favor the clients that were just evicted,
   * because they reconnect at once, while a refused one backs off.
   */
  enqueue(stranger: Stranger): void {
    if (this.#queue.has(stranger)) return;
    const isNext = ![...this.#queue.keys()].some(({ source }) => source === stranger.source);
    if (isNext && this.findRoom(stranger)) return;
    this.#queue.set(stranger, this.#clock.nowMs());
    this.#retryLater();
  }

  /** Admits `stranger`, if necessary in the place of another, so that open connections lock nobody out. */
  findRoom(stranger: Stranger): boolean {
    if (stranger.lacksRoom) {
      // Otherwise the budget would close the largest connection, which is one with a login in progress.
      this.#evictIdlest(stranger.source);
      return stranger.tryAdmit();
    }
    return stranger.tryAdmit() || (this.#evictIdlest(stranger.source) && stranger.tryAdmit());
  }

  #retryLater(): void {
    if (this.#isRetryScheduled || this.#queue.size === 0) return;
    this.#isRetryScheduled = true;
    this.#clock.after(RETRY_MS, () => this.#admitQueued());
  }

  #admitQueued(): void {
    this.#isRetryScheduled = false;
    const expiredMs = this.#clock.nowMs() - LOGIN_DEADLINE_MS;
    const fullSources = new Set<string>();
    for (const [stranger, sinceMs] of this.#queue) {
      if (sinceMs <= expiredMs) stranger.disconnect();
      else if (fullSources.has(stranger.source)) continue;
      else if (this.findRoom(stranger)) this.#queue.delete(stranger);
      else fullSources.add(stranger.source);
    }
    this.#retryLater();
  }

  /**
   * Takes the oldest of the idlest, from `source` if that has any connections, because its own share may
   * be what is full. Returns false if all are too new, or are being served.
   */
  #evictIdlest(source: string): boolean {
    const staleMs = this.#clock.nowMs() - GRACE_MS;
    const all = [...this.#waiting];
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
