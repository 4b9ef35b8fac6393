/*
 * Programs pass one signal to many calls, and a signal searches its listeners at each change, or
 * warns of a leak beyond its limit. So all calls share one listener per signal.
 */
import { setMaxListeners } from "node:events";
import { bindToCurrentAsyncContext } from "./async-context.ts";

interface Subscribers {
  readonly listeners: Set<() => void>;
  readonly sharedListener: () => void;
}

const subscribersBySignal = new WeakMap<AbortSignal, Subscribers>();

/**
 * Use this instead of `addEventListener`. It does not call `listener` if the signal has already
 * aborted.
 */
export function addAbortListener(signal: AbortSignal | null, listener: () => void): void {
  if (signal === null) return;
  const subscribers = subscribersBySignal.get(signal);
  if (subscribers !== undefined) {
    subscribers.listeners.add(listener);
    return;
  }
  const listeners = new Set<() => void>().add(listener);
  const sharedListener = (): void => {
    // A listener may add or remove others.
    for (const subscribedListener of Array.from(listeners)) {
      if (listeners.has(subscribedListener)) subscribedListener();
    }
  };
  subscribersBySignal.set(signal, { listeners, sharedListener });
  signal.addEventListener("abort", sharedListener);
}

export function removeAbortListener(signal: AbortSignal | null, listener: () => void): void {
  if (signal === null) return;
  const subscribers = subscribersBySignal.get(signal);
  if (subscribers?.listeners.delete(listener) !== true || subscribers.listeners.size > 0) return;
  subscribersBySignal.delete(signal);
  signal.removeEventListener("abort", subscribers.sharedListener);
}

/**
 * Creates a controller whose signal has no listener limit. The signal is handed to the user's
 * program, which may pass it to any number of its own timers and requests.
 */
export function userFacingAbortController(): AbortController {
  const controller = new AbortController();
  controller.abort = bindToCurrentAsyncContext(controller.abort.bind(controller));
  try {
    setMaxListeners(Infinity, controller.signal);
  } catch {
    // A test environment has replaced AbortController with its own, which has no limit.
  }
  return controller;
}

/**
 * Like {@link userFacingAbortController}, but for a signal that aborts at a deadline. After a process
 * pause or a long computation, the deadline may have passed although its timer has not fired yet.
 * So `abortIfOverdue` is called before each read of the signal's state. It must abort the signal if
 * the deadline has passed.
 */
export function expiringAbortController(abortIfOverdue: () => void): AbortController {
  const controller = userFacingAbortController();
  const { signal } = controller;
  const prototype = Object.getPrototypeOf(signal) as AbortSignal;
  const readAfterDeadlineCheck = (name: keyof AbortSignal): unknown => {
    if (!Reflect.get(prototype, "aborted", signal)) abortIfOverdue();
    return Reflect.get(prototype, name, signal);
  };
  for (const name of ["aborted", "reason", "throwIfAborted"] as const) {
    Object.defineProperty(signal, name, {
      configurable: true,
      get: () => readAfterDeadlineCheck(name),
    });
  }
  return controller;
}
