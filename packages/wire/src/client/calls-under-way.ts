import type { NetworkStack, StackTimer } from "../net/index.ts";
import { SequenceMap } from "../protocol/sequence-map.ts";
import { afterLong } from "./long-timer.ts";
import type { RequestError } from "./request-error.ts";

/** A call, whatever its result. */
export interface Interruptible {
  /** Ends it before its time, with what is known of its outcome. */
  interrupt(code: "canceled" | "closed", why: string): void;
  /** The error for a caller who has waited for `timeoutMs`. The call itself goes on. */
  overdue(timeoutMs: number): RequestError;
}

/** A call that has to look after itself at times. */
export interface TimedCall extends Interruptible {
  /** When it wants to be woken next, by the stack's clock; Infinity: never. */
  readonly dueMs: number;
  /** Its time has come. */
  wake(nowMs: number): void;
  /** Fails it, unless it is about one node. */
  historyChanged(why: string): void;
}

const PAUSE_MIN_MS = 1;

/**
 * All calls of one client, with one timer for their times: two for each call would cost more than sending
 * it. The timer alone does not keep a process from ending: what a call waits for does.
 */
export class CallsUnderWay {
  readonly #stack: NetworkStack;
  readonly #calls = new SequenceMap<TimedCall>();
  #lastNumber = 0;
  #timer: StackTimer | null = null;
  #timerMs = Infinity;

  constructor(stack: NetworkStack) {
    this.#stack = stack;
  }

  /** Returns the number by which it is deleted. */
  add(call: TimedCall): number {
    this.#lastNumber += 1;
    this.#calls.set(this.#lastNumber, call);
    return this.#lastNumber;
  }

  delete(number: number): void {
    this.#calls.delete(number);
  }

  /** A call that was added wants to be woken then: perhaps sooner than all others. */
  expect(dueMs: number, nowMs: number): void {
    if (dueMs >= this.#timerMs) return;
    this.#timer?.cancel();
    this.#timerMs = dueMs;
    // Not sooner: a clock that has not moved since would find the same call due, again and again.
    const delayMs = Math.max(PAUSE_MIN_MS, dueMs - nowMs);
    this.#timer = afterLong(this.#stack, delayMs, () => this.#wake());
    this.#timer.unref();
  }

  historyChanged(why: string): void {
    for (const call of this.#calls.values()) call.historyChanged(why);
  }

  close(why: string): void {
    for (const call of this.#calls.values()) call.interrupt("closed", why);
    this.#timer?.cancel();
  }

  #wake(): void {
    this.#timerMs = Infinity;
    this.#timer = null;
    const nowMs = this.#stack.nowMs();
    let nextMs = Infinity;
    for (const [number, call] of this.#calls.entries()) {
      // One call may end another.
      if (call.dueMs <= nowMs && this.#calls.get(number) === call) call.wake(nowMs);
      if (this.#calls.get(number) === call) nextMs = Math.min(nextMs, call.dueMs);
    }
    this.expect(nextMs, nowMs);
  }
}
