import type { Clock, Timer } from "@quorate/node/internal/ports/clock";
import { assert } from "@quorate/node/internal/raft/index";
import type { SimScheduler } from "./sim-scheduler.ts";

/**
 * When a machine is suspended, its devices need this long to go to sleep and wake up. During that
 * time, processes are stopped but the clock still runs.
 */
const SUSPEND_OVERHEAD_US = 4000;
/** The shortest suspension that stops the clock. A shorter one ends before the machine is asleep. */
const SUSPENSION_MIN_US = 50_000;
/** The resolution of the reported uptime. */
const UPTIME_RESOLUTION_MS = 10;

/** The phases of an event loop turn, in order. */
type LoopPhase = "timers" | "io" | "check";

/**
 * One simulated process: its event loop and monotonic clock. While paused (SIGSTOP, a long garbage
 * collection, a sleeping laptop), it defers all callbacks. When resumed, it runs them in Node.js's
 * order: overdue timers, then socket and disk events, then immediates. Once killed, it runs
 * nothing. Like Linux's monotonic clock, its clock stops while the machine is suspended.
 */
export class SimProcess implements Clock {
  readonly #scheduler: SimScheduler;
  readonly #clockRate: number;
  readonly #afterCallback: () => void;
  readonly #nextIoPhaseDurationUs: () => number;
  readonly #deferred: Record<LoopPhase, (() => void)[]> = { timers: [], io: [], check: [] };
  #state: "running" | "paused" | "dead" = "running";
  /** Offset added to the clock: increased by jumps, and decreased by suspensions. */
  #offsetMs = 0;
  /** When the machine was suspended and its clock stopped; null while it runs. */
  #clockStoppedAtUs: number | null = null;
  #suspendedMs = 0;
  /** When the I/O phase of the latest event loop turn ends. Callbacks passed to `soon` run then. */
  #ioPhaseEndUs = 0;

  /**
   * `rate` is the speed of the clock: 1.1 runs 10% fast. `afterCallback` is called after each
   * callback. `nextIoPhaseDurationUs` returns how long the I/O phase of the next event loop turn
   * lasts. Events that arrive during that phase are handled in the same turn.
   */
  constructor(
    scheduler: SimScheduler,
    rate: number,
    afterCallback: () => void,
    nextIoPhaseDurationUs: () => number = () => 0,
  ) {
    assert(rate > 0, `a clock that runs at ${rate}`);
    this.#scheduler = scheduler;
    this.#clockRate = rate;
    this.#afterCallback = afterCallback;
    this.#nextIoPhaseDurationUs = nextIoPhaseDurationUs;
  }

  get isPaused(): boolean {
    return this.#state === "paused";
  }

  nowMs(): number {
    const atUs = this.#clockStoppedAtUs ?? this.#scheduler.nowUs;
    return (atUs * this.#clockRate) / 1000 + this.#offsetMs;
  }

  /** Time since the machine booted, at the same clock rate, including time spent suspended. */
  bootMs(): number {
    const stoppedAtUs = this.#clockStoppedAtUs ?? this.#scheduler.nowUs;
    const currentSuspensionMs = this.#toClockMs(this.#scheduler.nowUs - stoppedAtUs);
    return this.nowMs() + this.#suspendedMs + currentSuspensionMs;
  }

  /** {@link bootMs}, rounded down to the resolution of Linux's /proc/uptime. */
  uptimeMs(): number {
    return Math.floor(this.bootMs() / UPTIME_RESOLUTION_MS) * UPTIME_RESOLUTION_MS;
  }

  /** Moves the clock forward, as after a suspension or a correction by the host. */
  jumpClock(aheadMs: number): void {
    assert(aheadMs >= 0, `a monotonic clock that jumps by ${aheadMs} ms`);
    this.#offsetMs += aheadMs;
  }

  after(delayMs: number, fn: () => void): Timer {
    let cancelled = false;
    const event = this.#scheduler.schedule(Math.ceil((delayMs * 1000) / this.#clockRate), () => {
      this.#dispatch("timers", () => {
        if (!cancelled) fn();
      });
    });
    const cancel = (): void => {
      cancelled = true;
      event.cancel();
    };
    return { cancel };
  }

  soon(fn: () => void): void {
    const { nowUs } = this.#scheduler;
    if (this.#ioPhaseEndUs <= nowUs) this.#ioPhaseEndUs = nowUs + this.#nextIoPhaseDurationUs();
    this.#scheduler.schedule(this.#ioPhaseEndUs - nowUs, () => this.#dispatch("check", fn));
  }

  /** Calls `fn` in this process, as an I/O event such as a message or a completed write. */
  deliver(fn: () => void): void {
    this.#dispatch("io", fn);
  }

  /**
   * Pauses the process. With `stopsClock`, the whole machine is suspended, so the monotonic clock
   * stops too.
   */
  pause(stopsClock = false): void {
    if (this.#state !== "running") return;
    this.#state = "paused";
    if (stopsClock) this.#clockStoppedAtUs = this.#scheduler.nowUs;
  }

  resume(): void {
    if (this.#state !== "paused") return;
    this.#state = "running";
    if (this.#clockStoppedAtUs !== null) {
      const pausedUs = this.#scheduler.nowUs - this.#clockStoppedAtUs;
      const slept = pausedUs >= SUSPENSION_MIN_US;
      const stoppedMs = slept ? this.#toClockMs(pausedUs - SUSPEND_OVERHEAD_US) : 0;
      this.#offsetMs -= stoppedMs;
      this.#suspendedMs += stoppedMs;
      this.#clockStoppedAtUs = null;
    }
    for (const phase of ["timers", "io", "check"] as const) {
      for (const fn of this.#deferred[phase].splice(0)) {
        this.#scheduler.schedule(0, () => this.#dispatch(phase, fn));
      }
    }
  }

  kill(): void {
    this.#state = "dead";
  }

  #toClockMs(durationUs: number): number {
    return (durationUs * this.#clockRate) / 1000;
  }

  #dispatch(phase: LoopPhase, fn: () => void): void {
    if (this.#state === "dead") return;
    if (this.#state === "paused") {
      this.#deferred[phase].push(fn);
      return;
    }
    fn();
    this.#afterCallback();
  }
}
