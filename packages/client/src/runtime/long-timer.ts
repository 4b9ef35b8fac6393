import type { NetworkStack, StackTimer } from "@quorate/wire/net";

/**
 * The longest delay that Node's timers support. With a longer one, they print a warning and fire at
 * once.
 */
const TIMER_MAX_MS: number = 2 ** 31 - 1;

/** Calls `fn` after `delayMs`, however long. Infinity never fires. */
export function setLongTimeout(stack: NetworkStack, delayMs: number, fn: () => void): StackTimer {
  if (delayMs <= TIMER_MAX_MS) return stack.after(delayMs, fn);
  const chain: TimerChain = new TimerChain(
    stack.after(TIMER_MAX_MS, () =>
      chain.continueWith(setLongTimeout(stack, delayMs - TIMER_MAX_MS, fn)),
    ),
  );
  return chain;
}

/**
 * Like {@link setLongTimeout}, for a reply timeout. `fn` is delayed by two event loop turns, so
 * that a reply which arrived while this process was stalled is read first.
 */
export function atDeadline(stack: NetworkStack, delayMs: number, fn: () => void): StackTimer {
  return setLongTimeout(stack, delayMs, () => stack.soon(() => stack.soon(fn)));
}

/**
 * Like {@link atDeadline}, but the timeout can be extended once. When the timer is due, it calls
 * `timeoutMs` again, and waits for the difference if the result has grown.
 */
export function atExtendableDeadline(
  stack: NetworkStack,
  timeoutMs: () => number,
  fn: () => void,
): StackTimer {
  const firstMs = timeoutMs();
  const chain: TimerChain = new TimerChain(
    setLongTimeout(stack, firstMs, () => {
      if (timeoutMs() > firstMs) chain.continueWith(atDeadline(stack, timeoutMs() - firstMs, fn));
      else stack.soon(() => stack.soon(fn));
    }),
  );
  return chain;
}

/** Consecutive timers that act as one. */
class TimerChain implements StackTimer {
  #current: StackTimer;
  #isUnref = false;

  constructor(first: StackTimer) {
    this.#current = first;
  }

  continueWith(next: StackTimer): void {
    this.#current = next;
    if (this.#isUnref) next.unref();
  }

  cancel(): void {
    this.#current.cancel();
  }

  unref(): void {
    this.#isUnref = true;
    this.#current.unref();
  }
}
