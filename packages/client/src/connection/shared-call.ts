import type { NetworkStack } from "@quorate/wire/net";
import { addAbortListener, removeAbortListener } from "../runtime/abort-listeners.ts";
import type { Interruptible } from "./in-flight-calls.ts";
import { atExtendableDeadline } from "../runtime/long-timer.ts";
import { type RequestLimits, effectiveTimeoutMs } from "../arguments/options-argument.ts";
import { RequestError } from "../runtime/request-error.ts";

/** A running call, with a handle to interrupt it. */
export interface StartedCall<Result> {
  readonly call: Interruptible;
  readonly promise: Promise<Result>;
}

/**
 * One call that many callers wait for, each with its own timeout and signal. The call is canceled
 * when the last caller gives up.
 */
export class SharedCall<Result> {
  readonly #stack: NetworkStack;
  readonly #started: StartedCall<Result>;
  #waiterCount = 0;
  #isOver = false;

  constructor(stack: NetworkStack, started: StartedCall<Result>) {
    this.#stack = stack;
    this.#started = started;
    const settled = started.promise.finally(() => {
      this.#isOver = true;
    });
    // Ignore a rejection here: each waiting caller gets the error from `wait`.
    settled.catch(() => undefined);
  }

  /**
   * Whether the call has ended, or all callers have given up. A new caller must then start a new
   * call.
   */
  get isOver(): boolean {
    return this.#isOver;
  }

  /** @throws RequestError if the call fails, or this caller times out or is canceled. */
  async wait(limits: RequestLimits): Promise<Result> {
    const { signal } = limits;
    const timeoutMs = (): number => effectiveTimeoutMs(limits);
    const { call, promise } = this.#started;
    const { promise: gaveUp, reject } = Promise.withResolvers<never>();
    const onAbort = (): void => reject(canceledError());
    const timer = atExtendableDeadline(this.#stack, timeoutMs, () =>
      reject(call.timeoutError(timeoutMs())),
    );
    addAbortListener(signal, onAbort);
    if (signal?.aborted === true) onAbort();
    this.#waiterCount += 1;
    try {
      return await Promise.race([promise, gaveUp]);
    } finally {
      timer.cancel();
      removeAbortListener(signal, onAbort);
      this.#waiterCount -= 1;
      if (this.#waiterCount === 0) {
        this.#isOver = true;
        call.interrupt("canceled", "all callers stopped waiting");
      }
    }
  }
}

/**
 * The error for a caller whose signal is aborted while it waits. The caller's own request has not
 * been sent yet, so the outcome is `notApplied`.
 */
function canceledError(): RequestError {
  return new RequestError("canceled", "notApplied", {
    message: "the request was canceled by its abort signal",
  });
}
