import type { Clock, Timer } from "../ports/clock.ts";

/** Enough for the steps of one write, so that the node sleeps again as soon as that is done. */
const SLEEP_ATTEMPTS_PER_TICK = 8;

export interface TickSourceOptions {
  readonly clock: Clock;
  /** Milliseconds between ticks. */
  readonly intervalMs: number;
  /**
   * Maximum ticks delivered at once after a stall. The remaining ticks are dropped, for two
   * reasons. A stalled follower must not campaign while the leader's heartbeats are still unread. A
   * stalled leader must not count the stall as silence from its followers.
   */
  readonly burstMaxTicks: number;
  /** Ticks until an election would start, or null if none can. */
  readonly ticksUntilElection: () => number | null;
  readonly tick: () => void;
  /**
   * Lets the timer sleep through quiet ticks: those that would only advance counters, and trigger
   * no heartbeat or timeout. If absent, the timer fires for every tick.
   */
  readonly quietTickHooks?: QuietTickHooks;
}

/**
 * Tells a {@link TickSource} how many ticks it may skip, and is told afterwards how many it
 * skipped.
 */
export interface QuietTickHooks {
  /**
   * How many of the next ticks would only advance counters. An input to the Raft core, such as a
   * message or a proposal, invalidates the answer.
   */
  quietTicks(): number;
  /** Called instead of `tick`, to report `count` quiet ticks that were skipped. */
  onSkipped(count: number): void;
}

/**
 * Turns the monotonic clock into ticks with one coarse timer. After the event loop or the process
 * has stalled, timers run before the messages that wait in the sockets. So a late tick, or a tick
 * that would start an election, is delayed until the sockets have been read.
 *
 * The timer skips quiet ticks, so an idle node wakes only for heartbeats. Skipped ticks are
 * delivered before the next input or tick, so ticks and inputs keep their order.
 */
export class TickSource {
  readonly #options: TickSourceOptions;
  #nextTickMs = 0;
  #timer: Timer | null = null;
  /** When the timer is due. */
  #timerDueMs = 0;
  /** How many ticks the timer skips, starting at {@link #nextTickMs}. */
  #ticksToSkip = 0;
  /**
   * How often {@link sleep} may still find that the next tick is not quiet, before it gives up until
   * that tick. This spares a busy node from calling `quietTicks` after every input.
   */
  #sleepAttemptsLeft = 0;

  constructor(options: TickSourceOptions) {
    this.#options = options;
  }

  /** The first tick comes one interval from now. */
  start(): void {
    this.#nextTickMs = this.#options.clock.nowMs() + this.#options.intervalMs;
    this.#setTimer();
  }

  /** No tick is delivered after this. */
  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
    this.#ticksToSkip = 0;
    this.#sleepAttemptsLeft = 0;
  }

  /**
   * Reports the quiet ticks that have been skipped so far. Call it before passing an input to the
   * Raft core. Returns true if the timer was skipping ticks. The caller must then call
   * {@link sleep} in the same event loop iteration, to set the timer again.
   */
  wake(): boolean {
    if (this.#ticksToSkip === 0) return false;
    const count = Math.min(this.#dueTicks(), this.#ticksToSkip);
    this.#ticksToSkip = 0;
    this.#nextTickMs += count * this.#options.intervalMs;
    if (count > 0) {
      this.#sleepAttemptsLeft = SLEEP_ATTEMPTS_PER_TICK;
      this.#options.quietTickHooks?.onSkipped(count);
    }
    return true;
  }

  /** Call after inputs have been processed: sets the timer to the next tick that is not quiet. */
  sleep(): void {
    if (this.#sleepAttemptsLeft === 0) return;
    // Ticks that are overdue after a stall never count as quiet, so that `burstMaxTicks` applies to
    // them.
    const isLate = this.#dueTicks() > 0;
    this.#ticksToSkip = isLate ? 0 : (this.#options.quietTickHooks?.quietTicks() ?? 0);
    if (isLate) this.#sleepAttemptsLeft = 0;
    else if (this.#ticksToSkip === 0) this.#sleepAttemptsLeft -= 1;
    const hasWakeTimeChanged =
      Math.abs(this.#plannedWakeMs - this.#timerDueMs) > this.#options.intervalMs / 2;
    if (isLate || hasWakeTimeChanged) this.#setTimer();
  }

  get #plannedWakeMs(): number {
    return this.#nextTickMs + this.#ticksToSkip * this.#options.intervalMs;
  }

  #setTimer(): void {
    const { clock } = this.#options;
    this.#timer?.cancel();
    this.#timerDueMs = this.#plannedWakeMs;
    this.#timer = clock.after(Math.max(0, this.#timerDueMs - clock.nowMs()), () => this.#fire());
  }

  #fire(): void {
    const { clock } = this.#options;
    this.wake();
    this.#sleepAttemptsLeft = 0;
    const due = this.#dueTicks();
    if (due === 0) {
      this.#setTimer();
    } else if (due === 1 && !this.#wouldStartElection(due)) {
      this.#deliver();
    } else {
      // Wait two event loop iterations. Data that arrived during the stall may not be read from the
      // sockets until the second.
      clock.soon(() => {
        clock.soon(() => {
          if (this.#timer !== null) this.#deliver();
        });
      });
    }
  }

  #deliver(): void {
    const { clock, intervalMs, burstMaxTicks, tick } = this.#options;
    const due = this.#dueTicks();
    this.#nextTickMs =
      due > burstMaxTicks ? clock.nowMs() + intervalMs : this.#nextTickMs + due * intervalMs;
    const count = Math.min(due, burstMaxTicks);
    for (let delivered = 0; delivered < count && this.#timer !== null; delivered++) tick();
    if (this.#timer === null) return;
    this.#ticksToSkip = this.#options.quietTickHooks?.quietTicks() ?? 0;
    this.#sleepAttemptsLeft = this.#ticksToSkip > 0 ? SLEEP_ATTEMPTS_PER_TICK : 0;
    this.#setTimer();
  }

  #dueTicks(): number {
    const { clock, intervalMs } = this.#options;
    const lateMs = clock.nowMs() - this.#nextTickMs;
    return lateMs < 0 ? 0 : 1 + Math.floor(lateMs / intervalMs);
  }

  #wouldStartElection(ticks: number): boolean {
    const ticksLeft = this.#options.ticksUntilElection();
    return ticksLeft !== null && ticksLeft <= ticks;
  }
}
