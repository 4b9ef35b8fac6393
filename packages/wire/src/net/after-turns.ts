import type { NetworkStack, StackTimer } from "./network-stack.ts";

/** A handshake takes about five turns of the event loop. */
const STEPS = 8;

/**
 * A timeout for something that takes several turns of the event loop. In a process that blocks its loop, a plain
 * timer would fire before the sockets were read, and blame the other side. This one needs {@link STEPS} turns
 * at least; with a free loop it fires after `delayMs`.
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
