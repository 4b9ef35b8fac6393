/*
 * Limits how many calls an HTTP/2 client may open, and how much data it may have in flight on each.
 *
 * Each call uses one HTTP/2 stream. A connection gets `callsMax` streams for ordinary calls.
 * Streaming calls and waits for a lock are open-ended: they can last indefinitely, so they get
 * extra streams.
 *
 * A stream's flow-control window limits its data in flight. Windows are normally small ("narrow")
 * to save memory. They are temporarily made large ("wide") to speed up large requests. The memory
 * for that is borrowed from the node's memory budget, which can take it back.
 *
 * Both limits are set with SETTINGS frames, because node:http2 cannot resize the window of a single
 * stream, and always refills the connection's window.
 */
import type { Http2Session } from "node:http2";
import type { Account } from "../../../budget/account.ts";
import type { User } from "../../../budget/pool.ts";
import type { Clock, Timer } from "../../../ports/clock.ts";
import { FLOW_CONTROL_WINDOWS } from "./limits.ts";

/**
 * While this many SETTINGS frames are unacknowledged, further frames are deferred, except those
 * that narrow the windows. Node.js ends a session that has more than 10 unacknowledged frames.
 */
const UNACKNOWLEDGED_SETTINGS_MAX = 4;
/**
 * The stream limit is updated only once the number of open-ended calls has changed by this fraction
 * of `callsMax`.
 */
const UPDATE_THRESHOLD_FRACTION = 1 / 8;
/**
 * The delay before the stream limit is lowered, because a client that has cancelled its streams may
 * be about to reopen them.
 */
const LOWER_STREAM_LIMIT_AFTER_MS = 10_000;

/** For each user, how many connections have wide windows. */
const wideConnectionCountByUser = new WeakMap<User, number>();

interface WideWindows {
  /** Returns the memory that was borrowed from the budget for the wide windows. */
  readonly releaseMemory: () => void;
  readonly user: User;
  narrowingTimer: Timer;
}

export class SessionLimits {
  readonly #session: Pick<Http2Session, "settings" | "destroyed">;
  readonly #clock: Clock;
  #callsMax: number;
  /** The streams that are allowed on top of {@link #callsMax}. */
  #extraStreams = 0;
  /** The number of open-ended calls at the last update of the stream limit. */
  #openEndedCallCount = 0;
  #lowerStreamLimitTimer: Timer | null = null;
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
    this.#sendOrDeferSettings();
  }

  /**
   * Adjusts the stream limit to make room for `count` open-ended calls. Otherwise those calls could
   * occupy all streams, and the client would queue its other calls forever. The stream limit is
   * never raised above `streamLimitCeiling`. The number of open-ended calls is limited separately,
   * by the memory budget.
   */
  setOpenEndedCallCount(count: number, streamLimitCeiling: number): void {
    const updateThreshold = UPDATE_THRESHOLD_FRACTION * this.#callsMax;
    if (Math.abs(count - this.#openEndedCallCount) < updateThreshold) return;
    this.#openEndedCallCount = count;
    this.#lowerStreamLimitTimer?.cancel();
    // A client may cancel all its open-ended calls and reopen them at once. Node.js still counts
    // the cancelled streams until the next event loop iteration, so leave room for both sets.
    const wantedExtraStreams = count + Math.max(0, count - this.#callsMax / 2);
    const extraStreams = Math.max(
      0,
      Math.min(wantedExtraStreams, streamLimitCeiling - this.#callsMax),
    );
    const apply = (): void => {
      this.#extraStreams = extraStreams;
      this.#sendOrDeferSettings();
    };
    if (extraStreams >= this.#extraStreams) apply();
    else this.#lowerStreamLimitTimer = this.#clock.after(LOWER_STREAM_LIMIT_AFTER_MS, apply);
  }

  /**
   * Call when the budget has granted the memory for a large request. `account` tracks the memory
   * use of the request's sender. Widens the windows if that user has plenty of memory left.
   */
  noteLargeRequest(account: Account): void {
    if (this.#wideWindows !== null) {
      this.#wideWindows.narrowingTimer.cancel();
      this.#wideWindows.narrowingTimer = this.#narrowLater();
      return;
    }
    const { user } = account;
    const wideConnectionCount = (wideConnectionCountByUser.get(user) ?? 0) + 1;
    if (
      wideConnectionCount * FLOW_CONTROL_WINDOWS.wideBytes > account.maxReservationBytes / 8 ||
      isLowOnMemory(account)
    ) {
      return;
    }
    // Do not widen yet: the client has not acknowledged the last settings, which may have narrowed
    // the windows.
    if (this.#unacknowledgedSettings > 1) return;
    const releaseMemory = account.borrow(FLOW_CONTROL_WINDOWS.wideBytes, () =>
      this.narrowWindows(),
    );
    if (releaseMemory === null) return;
    wideConnectionCountByUser.set(user, wideConnectionCount);
    this.#wideWindows = { releaseMemory, user, narrowingTimer: this.#narrowLater() };
    this.#sendOrDeferSettings();
  }

  /**
   * Call when a request cannot be processed yet, so its incoming bytes are being buffered. Narrows
   * the windows if `account` is low on memory.
   */
  noteBufferedInput(account: Account): void {
    if (this.#wideWindows !== null && isLowOnMemory(account)) this.narrowWindows();
  }

  /**
   * Restores the narrow stream windows, and returns the borrowed memory to the budget. Until the
   * client sees the change, it can still send a whole connection window of data. The returned
   * memory leaves room for that data.
   */
  narrowWindows(): void {
    if (this.#wideWindows === null) return;
    const { releaseMemory, user, narrowingTimer } = this.#wideWindows;
    this.#wideWindows = null;
    narrowingTimer.cancel();
    wideConnectionCountByUser.set(user, (wideConnectionCountByUser.get(user) ?? 1) - 1);
    releaseMemory();
    this.#sendSettings();
  }

  /** Call once the connection's calls have ended. */
  close(): void {
    this.#lowerStreamLimitTimer?.cancel();
    this.narrowWindows();
  }

  #narrowLater(): Timer {
    return this.#clock.after(FLOW_CONTROL_WINDOWS.idleMs, () => this.narrowWindows());
  }

  #sendOrDeferSettings(): void {
    this.#hasUnsentSettings = true;
    if (this.#unacknowledgedSettings < UNACKNOWLEDGED_SETTINGS_MAX) this.#sendSettings();
  }

  #sendSettings(): void {
    if (this.#session.destroyed) return;
    this.#hasUnsentSettings = false;
    this.#unacknowledgedSettings += 1;
    const settings = {
      maxConcurrentStreams: this.streamsMax,
      initialWindowSize:
        this.#wideWindows === null
          ? FLOW_CONTROL_WINDOWS.narrowBytes
          : FLOW_CONTROL_WINDOWS.wideBytes,
    };
    this.#session.settings(settings, () => {
      this.#unacknowledgedSettings -= 1;
      if (this.#hasUnsentSettings) this.#sendOrDeferSettings();
    });
  }
}

function isLowOnMemory(account: Account): boolean {
  return (
    account.user.usage.requests > account.maxReservationBytes / 4 ||
    !account.hasRoom("connections", 2 * FLOW_CONTROL_WINDOWS.wideBytes)
  );
}
