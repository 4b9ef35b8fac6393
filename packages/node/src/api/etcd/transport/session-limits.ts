/*
 * Limits how many calls an HTTP/2 client may open, and how much data it may have in flight on each.
 * Both limits are set with SETTINGS frames, because node:http2 cannot resize the window of a single
 * stream, and always refills the connection's window.
 */
import type { Http2Session } from "node:http2";
import type { Account } from "../../../budget/account.ts";
import type { User } from "../../../budget/pool.ts";
import type { Clock, Timer } from "../../../ports/clock.ts";
import { WINDOWS } from "./limits.ts";

/**
 * Routine updates wait while this many SETTINGS frames are unacknowledged. That leaves a margin,
 * because Node.js ends a session with more than 10.
 */
const UNACKNOWLEDGED_MAX = 4;
/**
 * A connection may have `callsMax` ordinary calls open. Streaming calls and waits for a lock are
 * open-ended: they can occupy an HTTP/2 stream indefinitely, so they get extra streams. The extra
 * streams are adjusted only once the number of open-ended calls has changed by this fraction of
 * `callsMax`.
 */
const UPDATE_THRESHOLD_FRACTION = 1 / 8;
/**
 * The delay before the stream limit is lowered, because a client that has cancelled its streams may
 * be about to reopen them.
 */
const LOWER_AFTER_MS = 10_000;

/**
 * For each user, how many connections have wide windows. Flow-control windows are normally narrow,
 * to save memory, and are widened temporarily to speed up large requests.
 */
const wideCounts = new WeakMap<User, number>();

interface WideWindows {
  /** Returns the memory that was borrowed from the budget for the wide windows. */
  readonly releaseMemory: () => void;
  readonly user: User;
  timer: Timer;
}

export class SessionLimits {
  readonly #session: Pick<Http2Session, "settings" | "destroyed">;
  readonly #clock: Clock;
  #callsMax: number;
  /** The streams that are allowed on top of {@link #callsMax}. */
  #extraStreams = 0;
  /** The number of open-ended calls at the last update of the stream limit. */
  #openEndedCallCount = 0;
  #lowerTimer: Timer | null = null;
  #wideWindows: WideWindows | null = null;
  #hasUnsentSettings = false;
  #unacknowledgedSettings = 0;

  /**
   * `session` must already be configured with a limit of `callsMax` streams and with narrow
   * windows.
   */
  constructor(
    session: Pick<Http2Session, "settings" | "destroyed">,
    callsMax: number,
    clock: Clock,
  ) {
    this.#session = session;
    this.#callsMax = callsMax;
    this.#clock = clock;
  }

  get streamsMax(): number {
    return this.#callsMax + this.#extraStreams;
  }

  raiseCallsMax(callsMax: number): void {
    if (callsMax <= this.#callsMax) return;
    this.#callsMax = callsMax;
    this.#update();
  }

  /**
   * Adjusts the stream limit to make room for `count` open-ended calls. Otherwise those calls could
   * occupy all streams, and the client would queue its other calls forever. The stream limit is
   * never raised above `ceiling`. The number of open-ended calls is limited separately, by the
   * memory budget.
   */
  setOpenEndedCallCount(count: number, ceiling: number): void {
    const step = UPDATE_THRESHOLD_FRACTION * this.#callsMax;
    if (Math.abs(count - this.#openEndedCallCount) < step) return;
    this.#openEndedCallCount = count;
    this.#lowerTimer?.cancel();
    // A client may cancel all its open-ended calls and reopen them at once. Node.js still counts
    // the cancelled streams until the next event loop iteration, so leave room for both sets.
    const wanted = count + Math.max(0, count - this.#callsMax / 2);
    const extraStreams = Math.max(0, Math.min(wanted, ceiling - this.#callsMax));
    const apply = (): void => {
      this.#extraStreams = extraStreams;
      this.#update();
    };
    if (extraStreams >= this.#extraStreams) apply();
    else this.#lowerTimer = this.#clock.after(LOWER_AFTER_MS, apply);
  }

  /**
   * Call when a large request of `account` was granted its memory. Widens the windows if the user
   * has plenty of memory left.
   */
  noteLargeRequest(account: Account): void {
    if (this.#wideWindows !== null) {
      this.#wideWindows.timer.cancel();
      this.#wideWindows.timer = this.#narrowLater();
      return;
    }
    const { user } = account;
    const count = (wideCounts.get(user) ?? 0) + 1;
    if (count * WINDOWS.wideBytes > account.largestBytes / 8 || isLowOnMemory(account)) return;
    // Do not widen yet: the client has not acknowledged the last settings, which may have narrowed
    // the windows.
    if (this.#unacknowledgedSettings > 1) return;
    const releaseMemory = account.borrow(WINDOWS.wideBytes, () => this.narrowWindows());
    if (releaseMemory === null) return;
    wideCounts.set(user, count);
    this.#wideWindows = { releaseMemory, user, timer: this.#narrowLater() };
    this.#update();
  }

  /**
   * Call when a waiting request of `account` has buffered input. Narrows the windows if memory is
   * low.
   */
  noteBuffered(account: Account): void {
    if (this.#wideWindows !== null && isLowOnMemory(account)) this.narrowWindows();
  }

  /**
   * Restores the narrow stream windows, and returns the borrowed memory to the budget. Until the
   * client sees the change, it can still send a whole connection window of data. The returned
   * memory leaves room for that data.
   */
  narrowWindows(): void {
    if (this.#wideWindows === null) return;
    const { releaseMemory, user, timer } = this.#wideWindows;
    this.#wideWindows = null;
    timer.cancel();
    wideCounts.set(user, (wideCounts.get(user) ?? 1) - 1);
    releaseMemory();
    this.#send();
  }

  /** Call once the connection's calls have ended. */
  close(): void {
    this.#lowerTimer?.cancel();
    this.narrowWindows();
  }

  #narrowLater(): Timer {
    return this.#clock.after(WINDOWS.idleMs, () => this.narrowWindows());
  }

  #update(): void {
    this.#hasUnsentSettings = true;
    if (this.#unacknowledgedSettings < UNACKNOWLEDGED_MAX) this.#send();
  }

  #send(): void {
    if (this.#session.destroyed) return;
    this.#hasUnsentSettings = false;
    this.#unacknowledgedSettings += 1;
    const settings = {
      maxConcurrentStreams: this.streamsMax,
      initialWindowSize: this.#wideWindows === null ? WINDOWS.narrowBytes : WINDOWS.wideBytes,
    };
    this.#session.settings(settings, () => {
      this.#unacknowledgedSettings -= 1;
      if (this.#hasUnsentSettings) this.#update();
    });
  }
}

function isLowOnMemory(account: Account): boolean {
  return (
    account.user.usage.requests > account.largestBytes / 4 ||
    !account.hasRoom("connections", 2 * WINDOWS.wideBytes)
  );
}
