import type { NetworkStack, StackTimer } from "@quorate/wire/net";
import {
  addAbortListener,
  userFacingAbortController,
  removeAbortListener,
} from "../runtime/abort-listeners.ts";
import type { ClientCalls, ClientResource } from "../connection/client-calls.ts";
import { atExtendableDeadline } from "../runtime/long-timer.ts";
import {
  type RequestLimits,
  limitsAfter,
  effectiveTimeoutMs,
  SLOW_MODE_EXTENSION_KEY,
} from "../arguments/options-argument.ts";
import { RequestError } from "../runtime/request-error.ts";
import type { RequestOptions } from "../connection/client-options.ts";

/**
 * The timeout and cancellation of one call to a client method. Besides sending requests, the method
 * may sleep or wait for a user's callback. This scope interrupts that waiting when the timeout
 * expires, the caller's signal aborts, the client closes, or the cluster is restored from a backup
 * or recovered after losing its quorum.
 */
export class CallScope implements ClientResource {
  /**
   * Returns the remaining timeout and the signal, to pass to a request. Always pass these to a
   * write, instead of wrapping the write in {@link race}. `race` reports every timeout as
   * `notApplied`, but a write that timed out may have been applied.
   */
  readonly remainingLimits: () => RequestLimits;
  readonly #calls: ClientCalls;
  readonly #abortController: AbortController = userFacingAbortController();
  readonly #callerSignal: AbortSignal | null;
  readonly #timer: StackTimer;
  readonly #endAsCanceled: () => void;

  /**
   * @param subject what error messages call the operation, such as "the transaction".
   * @throws RequestError with the code `closed` if the client is closed.
   */
  constructor(calls: ClientCalls, limits: RequestLimits, subject: string) {
    const { stack } = calls.context.platform;
    const fail = (code: "timeout" | "canceled", why: string): void =>
      this.end(new RequestError(code, "notApplied", { message: `${subject} ${why}` }));
    calls.addResource(this);
    this.remainingLimits = trackRemainingLimits(stack, limits);
    this.#calls = calls;
    const timeoutMs = (): number => effectiveTimeoutMs(limits);
    this.#timer = atExtendableDeadline(stack, timeoutMs, () =>
      fail("timeout", `did not finish within ${Math.round(timeoutMs())} ms`),
    );
    this.#callerSignal = limits.signal;
    this.#endAsCanceled = () => fail("canceled", "was canceled by its abort signal");
    addAbortListener(this.#callerSignal, this.#endAsCanceled);
    if (this.#callerSignal?.aborted === true) this.#endAsCanceled();
  }

  /** Aborts when the scope ends. The abort reason is a RequestError whose outcome is `notApplied`. */
  get signal(): AbortSignal {
    return this.#abortController.signal;
  }

  /** Runs `work`, and passes on its result or error. Rejects if the scope ends first. */
  async race<Result>(work: () => Result | Promise<Result>): Promise<Result> {
    const { signal } = this;
    signal.throwIfAborted();
    let onAbort = (): void => undefined;
    try {
      return await new Promise<Result>((resolve, reject) => {
        onAbort = () => reject(signal.reason);
        addAbortListener(signal, onAbort);
        Promise.resolve(work()).then(resolve, reject);
      });
    } finally {
      removeAbortListener(signal, onAbort);
    }
  }

  async sleep(durationMs: number): Promise<void> {
    const timers: StackTimer[] = [];
    const { stack } = this.#calls.context.platform;
    try {
      await this.race(
        () => new Promise<void>((wake) => timers.push(stack.after(durationMs, wake))),
      );
    } finally {
      timers[0]?.cancel();
    }
  }

  /** Aborts {@link signal} with `error`, which rejects the pending waits. */
  end(error: RequestError): void {
    this.#abortController.abort(error);
  }

  /** Called when the client finds that the cluster was restored or recovered. */
  onHistoryChanged(error: RequestError): void {
    this.end(error);
  }

  /** Cancels the call's pending requests and sleeps, and then calls {@link release}. */
  cancel(): void {
    this.#endAsCanceled();
    this.release();
  }

  /** Stops the timer and unregisters this scope. Use it when the call is over. */
  release(): void {
    this.#timer.cancel();
    removeAbortListener(this.#callerSignal, this.#endAsCanceled);
    this.#calls.removeResource(this);
  }
}

/**
 * For a call that makes several requests: returns a function that gives the remaining timeout and
 * the signal.
 */
export function trackRemainingLimits(
  stack: NetworkStack,
  limits: RequestLimits,
): () => RequestLimits {
  const startMs = stack.nowMs();
  return () => limitsAfter(limits, stack.nowMs() - startMs);
}

/** Converts `limits` to the options object that the client's public methods accept. */
export function toRequestOptions({
  timeoutMs,
  signal,
  slowModeExtensionMs,
}: RequestLimits): RequestOptions {
  const timeout =
    slowModeExtensionMs === undefined
      ? { timeoutMs }
      : { timeoutMs, [SLOW_MODE_EXTENSION_KEY]: slowModeExtensionMs };
  return signal === null ? timeout : { ...timeout, signal };
}
