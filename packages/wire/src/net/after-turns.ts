import type { NetworkStack, StackTimer } from "./network-stack.ts";

/**
 * A timeout is split into this many consecutive timers, each of which takes at least one event loop
 * turn. The number must exceed the five or so turns that a handshake needs.
 */
const STEPS = 8;

/**
 * A timeout for an operation that takes several turns of the event loop. If this process blocks its
 * loop, a plain timer fires before the sockets are read, so a responsive peer appears to have timed
 * out. This timer takes at least {@link STEPS} turns. On an idle loop it fires after `delayMs`.
 */
export function afterTurns(stack: NetworkStack, delayMs: number, fn: () => void): StackTimer {
  let stepsLeft = STEPS;
  let isUnref = false;
  const step = (): void => {
    stepsLeft -= 1;
    if (stepsLeft === 0) {
      fn();
      return;
    }
    timer = stack.after(delayMs / STEPS, step);
    if (isUnref) timer.unref();
  };
  let timer = stack.after(delayMs / STEPS, step);
  return {
    cancel: () => timer.cancel(),
    unref: () => {
      isUnref = true;
      timer.unref();
    },
  };
}
