import type { Outcome } from "@quorate/wire";
import { addAbortListener, removeAbortListener } from "../runtime/abort-listeners.ts";
import type { ClientCalls, ClientResource } from "../connection/client-calls.ts";
import { waitAfterAccessDenied } from "../connection/denial-pause.ts";
import { atDeadline } from "../runtime/long-timer.ts";
import type { RequestLimits } from "../arguments/options-argument.ts";
import { RequestError } from "../runtime/request-error.ts";
import { isDenied } from "../security/denial.ts";

const BACKOFF_MIN_MS = 20;
const BACKOFF_MAX_MS = 2000;
/**
 * The error codes that are retried even before a task's first success, when any other error ends
 * the task. `historyChanged` is left out on purpose: the caller must learn that the cluster was
 * restored from a backup or recovered after losing its quorum.
 */
const ALWAYS_RETRIED_CODES: ReadonlySet<string> = new Set(["compacted", "leaseNotFound"]);

export interface BackgroundTaskOptions<State> {
  /**
   * The task's name in error messages. For example, the task that keeps a local copy of keys is
   * called "the mirror".
   */
  readonly taskName: string;
  /**
   * The state to report while the task is not working: before its first success, and after a
   * failure.
   */
  readonly failedState: State;
  readonly signal: AbortSignal | null;
  readonly onStateChange: (state: State | "closed", error: Error | null) => void;
}

/** A condition that a caller waits for with {@link BackgroundTask.wait}. */
export interface WaitOptions {
  /**
   * Evaluated at each {@link BackgroundTask.recheckWaits}. If it throws, the wait rejects with that
   * error.
   */
  readonly isDone: () => boolean;
  readonly limits: RequestLimits;
  /** What is awaited, for error messages, such as `revision 7`. */
  readonly goal: string;
  /**
   * If the wait fails, its RequestError has this `outcome`, which tells the caller whether the
   * operation took effect.
   */
  readonly outcome: Outcome;
}

/**
 * Runs the background work that keeps a mirror (a local copy of a key range) or a service
 * registration up to date. The task restarts the work after each failure and reports state changes.
 * The task ends when the caller's signal aborts or the client closes.
 */
export class BackgroundTask<State extends string> implements ClientResource {
  readonly #calls: ClientCalls;
  readonly #options: BackgroundTaskOptions<State>;
  readonly #controller: AbortController = new AbortController();
  readonly #waitChecks = new Set<() => void>();
  readonly #onAbort = (): void => this.end(this.#createError("canceled", "was canceled"));
  #state: State | "closed";
  #lastError: Error | null = null;
  #consecutiveFailures = 0;
  #hasSucceededOnce = false;
  /**
   * Calls of listeners that are held back at startup. The application's listener may use the
   * mirror or registration object, so it must not run before the application has received that
   * object. Null once the calls have been made.
   */
  #deferredNotifications: (() => void)[] | null = [];

  /** @throws RequestError with the code `closed`, if the client has been closed. */
  constructor(calls: ClientCalls, options: BackgroundTaskOptions<State>) {
    this.#calls = calls;
    this.#options = options;
    this.#state = options.failedState;
    calls.addResource(this);
    addAbortListener(options.signal, this.#onAbort);
    if (options.signal?.aborted === true) this.#onAbort();
  }

  get state(): State | "closed" {
    return this.#state;
  }

  /**
   * The latest failure, or null after a success. Once the task has ended, this is the error that
   * ended it, or null if the application closed it.
   */
  get error(): Error | null {
    return this.#lastError;
  }

  /** Aborts when the task ends. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Whether the work has succeeded once. */
  get hasSucceededOnce(): boolean {
    return this.#hasSucceededOnce;
  }

  /**
   * Runs `work` repeatedly until the task ends. The promise resolves at the first call of
   * {@link reportSuccess}. It rejects if `work` fails before that, so that a program with wrong
   * endpoints does not wait forever.
   */
  start(work: () => Promise<void>): Promise<void> {
    void this.#runUntilEnded(work);
    const limits = { timeoutMs: Infinity, signal: null };
    return this.wait({
      isDone: () => this.#hasSucceededOnce,
      limits,
      goal: "",
      outcome: "notApplied",
    });
  }

  reportSuccess(state: State): void {
    this.#consecutiveFailures = 0;
    this.#setStateAndNotify(state, null);
    // Delay the `onStateChange` calls with a timer. Promises settle before timers fire, so the
    // application receives its mirror or registration object before its listener runs.
    if (!this.#hasSucceededOnce) {
      this.#calls.context.platform.stack.soon(() => this.#flushNotifications());
    }
    this.#hasSucceededOnce = true;
    this.recheckWaits();
  }

  reportFailure(error: Error): void {
    this.#setStateAndNotify(this.#options.failedState, error);
    this.recheckWaits();
  }

  /** Calls a listener of the application, but not before the application has the task's object. */
  notify(callListener: () => void): void {
    if (this.#deferredNotifications === null) callListener();
    else this.#deferredNotifications.push(callListener);
  }

  /** Call after anything has changed that a wait may depend on. */
  recheckWaits(): void {
    for (const check of this.#waitChecks) check();
  }

  /**
   * Resolves when `isDone` returns true. Rejects with `timeout`, `canceled`, or the error that
   * ended the task.
   */
  wait({ isDone, limits, goal, outcome }: WaitOptions): Promise<void> {
    const { timeoutMs, signal } = limits;
    return new Promise((resolve, reject) => {
      const finish = (error: unknown): void => {
        this.#waitChecks.delete(check);
        removeAbortListener(signal, check);
        timer?.cancel();
        if (error === null) resolve();
        else reject(error);
      };
      const check = (): void => {
        try {
          if (signal?.aborted === true) {
            finish(
              this.#createError("canceled", `was waiting for ${goal}, which was canceled`, outcome),
            );
          } else if (isDone()) finish(null);
          else if (this.#state === "closed") finish(this.#taskEndedError(outcome));
        } catch (error) {
          finish(error);
        }
      };
      const onTimeout = (): void => {
        const why = this.#lastError === null ? "" : `: ${this.#lastError.message}`;
        finish(
          this.#createError("timeout", `has waited ${timeoutMs} ms for ${goal}${why}`, outcome),
        );
      };
      const { stack } = this.#calls.context.platform;
      const timer = timeoutMs === Infinity ? null : atDeadline(stack, timeoutMs, onTimeout);
      this.#waitChecks.add(check);
      addAbortListener(signal, check);
      check();
    });
  }

  /**
   * Ends the task.
   * @param error the reason, or null if the application closed the task.
   */
  end(error: Error | null): void {
    if (this.#state === "closed") return;
    this.#setStateAndNotify("closed", error);
    if (error === null) this.#flushNotifications();
    this.#calls.removeResource(this);
    removeAbortListener(this.#options.signal, this.#onAbort);
    this.#controller.abort();
    this.recheckWaits();
  }

  async #runUntilEnded(work: () => Promise<void>): Promise<void> {
    while (!this.signal.aborted) {
      try {
        await work();
      } catch (error) {
        const canRetry =
          error instanceof RequestError &&
          (this.#hasSucceededOnce || ALWAYS_RETRIED_CODES.has(error.code));
        if (canRetry) this.reportFailure(error);
        else this.end(error as Error);
        await (isDenied(error)
          ? waitAfterAccessDenied(this.#calls.context, this.signal)
          : this.#backOff());
      }
    }
  }

  #backOff(): Promise<void> {
    const { stack, random } = this.#calls.context.platform;
    const { signal } = this;
    if (signal.aborted) return Promise.resolve();
    const maxDelayMs = this.#calls.context.nodes.paced(
      Math.min(BACKOFF_MAX_MS, BACKOFF_MIN_MS * 2 ** this.#consecutiveFailures),
    );
    this.#consecutiveFailures += 1;
    return new Promise((resolve) => {
      const finish = (): void => {
        timer.cancel();
        removeAbortListener(signal, finish);
        resolve();
      };
      const timer = stack.after(maxDelayMs * (0.5 + random() / 2), finish);
      addAbortListener(signal, finish);
    });
  }

  #setStateAndNotify(state: State | "closed", error: Error | null): void {
    if (this.#state === "closed") return;
    // The listener is normally called only when the state changes. But a cluster restore and denied
    // access are reported even if the task was already failing. A restore invalidates the revisions
    // that the application knows, and denied access must be fixed by an operator.
    const isNewErrorKind = (isOfKind: typeof isHistoryChanged): boolean =>
      isOfKind(error) && !isOfKind(this.#lastError);
    const shouldNotify =
      state !== this.#state || isNewErrorKind(isHistoryChanged) || isNewErrorKind(isDenied);
    this.#state = state;
    this.#lastError = error;
    if (!shouldNotify || !this.#hasSucceededOnce) return;
    this.notify(() => this.#options.onStateChange(state, error));
  }

  #flushNotifications(): void {
    // A listener may cause further notifications, which must stay in order.
    while (this.#deferredNotifications !== null && this.#deferredNotifications.length > 0) {
      this.#deferredNotifications.shift()?.();
    }
    this.#deferredNotifications = null;
  }

  #taskEndedError(outcome: Outcome): Error {
    const cause = this.#lastError ?? this.#createError("closed", "was closed");
    if (outcome === "notApplied" || !(cause instanceof RequestError)) return cause;
    return new RequestError(cause.code, outcome, { message: cause.message });
  }

  #createError(
    code: RequestError["code"],
    what: string,
    outcome: Outcome = "notApplied",
  ): RequestError {
    return new RequestError(code, outcome, { message: `${this.#options.taskName} ${what}` });
  }
}

function isHistoryChanged(error: Error | null): boolean {
  return error instanceof RequestError && error.code === "historyChanged";
}
