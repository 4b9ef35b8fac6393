import type { Clock, Timer } from "../../ports/clock.ts";
import { assert } from "../../raft/index.ts";
import type { SimScheduler } from "./sim-scheduler.ts";

/**
 * A machine stops its processes before its clock, and lets them go on after it: while its devices go
 * to sleep and wake up, the clock runs.
 */
const CLOCK_RUNS_ON_US = 4000;
/** A machine that is to go on sooner than this was not asleep yet: its clock never stopped. */
const SUSPENSION_MIN_US = 50_000;
/** The uptime is told in steps of this many ms. */
const UPTIME_STEP_MS = 10;

/** The phases of an event loop's turn, in their order. */
type LoopPhase = "timers" | "io" | "check";

/**
 * One life of a node's process: its event loop and monotonic clock. Paused (SIGSTOP, a long
 * garbage collection, a sleeping laptop) it holds back everything; resumed it runs its late
 * timers first, then what the sockets and the disk have ready, then what was put off: the order
 * in which Node.js does it. Dead, it runs nothing more. As a clock it is that of Linux, which stands
 * still while the machine is suspended.
 */
export class SimProcess implements Clock {
  readonly #scheduler: SimScheduler;
  readonly #rate: number;
  readonly #afterTurn: () => void;
  readonly #turnUs: () => number;
  readonly #held: Record<LoopPhase, (() => void)[]> = { timers: [], io: [], check: [] };
  #state: "running" | "paused" | "dead" = "running";
  /** How far the clock is ahead of where its rate alone would have brought it. */
  #aheadMs = 0;
  /** When the clock stopped, with the machine; null: it runs. */
  #clockStoppedUs: number | null = null;
  #suspendedMs = 0;
  /** When the turn that was begun last has read its sockets. */
  #turnEndUs = 0;

  /**
   * A clock of `rate` 1.1 runs a tenth too fast. `afterTurn` is called after each callback. `turnUs`
   * says how long the next turn reads its sockets: what arrives meanwhile belongs to it.
   */
  constructor(
    scheduler: SimScheduler,
    rate: number,
    afterTurn: () => void,
    turnUs: () => number = () => 0,
  ) {
    assert(rate > 0, `a clock that runs at ${rate}`);
    this.#scheduler = scheduler;
    this.#rate = rate;
    this.#afterTurn = afterTurn;
    this.#turnUs = turnUs;
  }

  get isPaused(): boolean {
    return this.#state === "paused";
  }

  nowMs(): number {
    const atUs = this.#clockStoppedUs ?? this.#scheduler.nowUs;
    return (atUs * this.#rate) / 1000 + this.#aheadMs;
  }

  /** Time since the machine was started, by the same quartz: also while it is suspended. */
  bootMs(): number {
    const stoppedUs = this.#clockStoppedUs ?? this.#scheduler.nowUs;
    const stoodMs = this.#spanMs(this.#scheduler.nowUs - stoppedUs);
    return this.nowMs() + this.#suspendedMs + stoodMs;
  }

  /** The same as the system tells it. */
  uptimeMs(): number {
    return Math.floor(this.bootMs() / UPTIME_STEP_MS) * UPTIME_STEP_MS;
  }

  /** The clock skips this much: the machine was suspended, or its host corrected it. */
  jumpClock(aheadMs: number): void {
    assert(aheadMs >= 0, `a monotonic clock that jumps by ${aheadMs} ms`);
    this.#aheadMs += aheadMs;
  }

  after(delayMs: number, fn: () => void): Timer {
    let cancelled = false;
    const event = this.#scheduler.schedule(Math.ceil((delayMs * 1000) / this.#rate), () => {
      this.#enter("timers", () => {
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
    if (this.#turnEndUs <= nowUs) this.#turnEndUs = nowUs + this.#turnUs();
    this.#scheduler.schedule(this.#turnEndUs - nowUs, () => this.#enter("check", fn));
  }

  /** Calls `fn` in this process: a message arrived, or the disk is done. */
  deliver(fn: () => void): void {
    this.#enter("io", fn);
  }

  /** `stopsClock`: the whole machine stands still, and its clock does not count that time. */
  pause(stopsClock = false): void {
    if (this.#state !== "running") return;
    this.#state = "paused";
    if (stopsClock) this.#clockStoppedUs = this.#scheduler.nowUs;
  }

  resume(): void {
    if (this.#state !== "paused") return;
    this.#state = "running";
    if (this.#clockStoppedUs !== null) {
      const pausedUs = this.#scheduler.nowUs - this.#clockStoppedUs;
      const slept = pausedUs >= SUSPENSION_MIN_US;
      const stoodMs = slept ? this.#spanMs(pausedUs - CLOCK_RUNS_ON_US) : 0;
      this.#aheadMs -= stoodMs;
      this.#suspendedMs += stoodMs;
      this.#clockStoppedUs = null;
    }
    for (const phase of ["timers", "io", "check"] as const) {
      for (const fn of this.#held[phase].splice(0)) {
        this.#scheduler.schedule(0, () => this.#enter(phase, fn));
      }
    }
  }

  kill(): void {
    this.#state = "dead";
  }

  #spanMs(durationUs: number): number {
    return (durationUs * this.#rate) / 1000;
  }

  #enter(phase: LoopPhase, fn: () => void): void {
    if (this.#state === "dead") return;
    if (this.#state === "paused") {
      this.#held[phase].push(fn);
      return;
    }
    fn();
    this.#afterTurn();
  }
}
