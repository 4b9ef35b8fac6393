import type { NetworkStack, StackTimer } from "@quorate/wire/net";
import { SequenceMap } from "@quorate/wire";
import { setLongTimeout } from "../runtime/long-timer.ts";
import type { RequestError } from "../runtime/request-error.ts";

/** A client call that can be failed early, whatever its result type. */
export interface Interruptible {
  /** Fails the call early. The error says whether the request may have been applied. */
  interrupt(code: "canceled" | "closed", why: string): void;
  /** The error for a caller that has waited for `timeoutMs`. The call itself continues. */
  timeoutError(timeoutMs: number): RequestError;
}

/** A call with deadlines, driven by the shared timer. */
export interface TimedCall extends Interruptible {
  /** When to wake the call next, in `NetworkStack.nowMs` time. Infinity: never. */
  readonly wakeAtMs: number;
  /** Called once `wakeAtMs` has passed. */
  wake(nowMs: number): void;
  /** The cluster was rebuilt or restored. Fails the call, unless it addresses one specific node. */
  historyChanged(why: string): void;
}

const TIMER_DELAY_MIN_MS = 1;

/**
 * The in-flight calls of one client. They share one timer, because a timer for each call would cost
 * more than sending the request. The shared timer is unref'd: while a call is pending, its socket
 * or another timer already keeps the process alive.
 */
export class InFlightCalls {
  readonly #stack: NetworkStack;
  readonly #calls = new SequenceMap<TimedCall>();
  #lastCallId = 0;
  #timer: StackTimer | null = null;
  #timerDueMs = Infinity;

  constructor(stack: NetworkStack) {
    this.#stack = stack;
  }

  /** Registers a call, and returns the id to pass to {@link delete}. */
  add(call: TimedCall): number {
    this.#lastCallId += 1;
    this.#calls.set(this.#lastCallId, call);
    return this.#lastCallId;
  }

  delete(callId: number): void {
    this.#calls.delete(callId);
  }

  /** Makes sure that the timer fires by `dueMs`. */
  scheduleWake(dueMs: number, nowMs: number): void {
    if (dueMs >= this.#timerDueMs) return;
    this.#timer?.cancel();
    this.#timerDueMs = dueMs;
    // The minimum delay prevents a busy loop while the clock has not advanced.
    const delayMs = Math.max(TIMER_DELAY_MIN_MS, dueMs - nowMs);
    this.#timer = setLongTimeout(this.#stack, delayMs, () => this.#wakeDueCalls());
    this.#timer.unref();
  }

  historyChanged(why: string): void {
    for (const call of this.#calls.values()) call.historyChanged(why);
  }

  close(why: string): void {
    for (const call of this.#calls.values()) call.interrupt("closed", why);
    this.#timer?.cancel();
  }

  #wakeDueCalls(): void {
    this.#timerDueMs = Infinity;
    this.#timer = null;
    const nowMs = this.#stack.nowMs();
    let nextDueMs = Infinity;
    for (const [callId, call] of this.#calls.entries()) {
      // Check that the call is still registered, because waking one call may end another.
      if (call.wakeAtMs <= nowMs && this.#calls.get(callId) === call) call.wake(nowMs);
      if (this.#calls.get(callId) === call) nextDueMs = Math.min(nextDueMs, call.wakeAtMs);
    }
    this.scheduleWake(nextDueMs, nowMs);
  }
}
