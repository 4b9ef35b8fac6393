import type { StackTimer } from "@quorate/wire/net";
import { addAbortListener, removeAbortListener } from "../runtime/abort-listeners.ts";
import type { CallContext } from "./call.ts";

/**
 * The minimum pause before retrying after an authentication or permission error. Jitter can double
 * the pause. All retries of a client share one timer, so a retry that is queued while the timer
 * runs waits only for the remaining time.
 */
const PAUSE_MIN_MS = 1000;
/**
 * The pause grows by this much per waiting retry, so that thousands of denied watches retry less
 * often.
 */
const PAUSE_MS_PER_RETRY = 2;
const PAUSE_MAX_MS = 10_000;

/**
 * How long a watch or an election observer keeps retrying while access is denied. It then fails,
 * because throwing is the only way to tell the caller's `for await` loop about the denial.
 */
export const ACCESS_DENIED_RETRY_MAX_MS = 60_000;

interface SharedPause {
  readonly retries: Set<() => void>;
  timer: StackTimer | null;
}

const pauses = new WeakMap<CallContext, SharedPause>();

/**
 * Calls `retry` after a pause, for background work that was denied access. All of a client's
 * waiting retries run together, so that they share one handshake and one login at each node.
 * Returns a function that cancels the retry.
 */
export function retryAfterDenial(context: CallContext, retry: () => void): () => void {
  const { stack, random } = context.platform;
  const pause = pauses.get(context) ?? { retries: new Set(), timer: null };
  const { retries } = pause;
  const resume = (): void => {
    pauses.delete(context);
    for (const one of retries) one();
  };
  pauses.set(context, pause);
  retries.add(retry);
  pause.timer ??= stack.after(PAUSE_MIN_MS * (1 + random()), () => {
    const moreMs = Math.min(PAUSE_MAX_MS, retries.size * PAUSE_MS_PER_RETRY) - PAUSE_MIN_MS;
    if (moreMs > 0) pause.timer = stack.after(moreMs, resume);
    else resume();
  });
  return () => {
    retries.delete(retry);
    if (retries.size > 0) return;
    pause.timer?.cancel();
    pause.timer = null;
  };
}

/** Like {@link retryAfterDenial}. Also resolves when `signal` aborts. */
export function waitAfterAccessDenied(context: CallContext, signal: AbortSignal): Promise<void> {
  if (signal.aborted) return Promise.resolve();
  return new Promise((resolve) => {
    const finish = (): void => {
      cancel();
      removeAbortListener(signal, finish);
      resolve();
    };
    const cancel = retryAfterDenial(context, finish);
    addAbortListener(signal, finish);
  });
}
