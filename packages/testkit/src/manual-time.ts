/** Controllable clocks and a polling helper, for tests that use real sockets. */
import assert from "node:assert/strict";
import { setTimeout as pause } from "node:timers/promises";

import type { ClientPlatform } from "../../client/src/runtime/client-platform.ts";
import { systemPlatform } from "../../client/src/runtime/client-platform.ts";
import { type NetworkStack, type StackTimer, systemStack } from "@quorate/wire/net";

/** A timeout so long that a passing test never reaches it, however busy the machine is. */
export const GENEROUS_TIMEOUT_MS = 60_000;
const POLL_MS = 2;

interface PendingTimer {
  readonly dueMs: number;
  readonly fn: () => void;
  keepsProcessAlive: boolean;
}

/** Time that moves only when a test advances it. */
export class ManualTime {
  protected timers: readonly PendingTimer[] = [];
  #nowMs = 0;
  /** A network stack that uses real sockets, but takes its time and timers from this clock. */
  readonly stack: NetworkStack = {
    ...systemStack,
    nowMs: () => this.#nowMs,
    busyMs: () => 0,
    after: (delayMs, fn) => this.#add(delayMs, fn),
    wakesSlowly: false,
  };

  advance(durationMs: number): void {
    const untilMs = this.#nowMs + durationMs;
    for (;;) {
      const next = this.timers.toSorted((a, b) => a.dueMs - b.dueMs)[0];
      if (next === undefined || next.dueMs > untilMs) break;
      this.#remove(next);
      this.#nowMs = Math.max(this.#nowMs, next.dueMs);
      next.fn();
    }
    this.#nowMs = untilMs;
  }

  /**
   * Simulates a frozen process: moves the clock without firing timers. Overdue timers fire at the
   * next {@link advance}.
   */
  stall(durationMs: number): void {
    this.#nowMs += durationMs;
  }

  protected onTimersChanged(): void {}

  #add(delayMs: number, fn: () => void): StackTimer {
    const timer = { dueMs: this.#nowMs + delayMs, fn, keepsProcessAlive: true };
    this.timers = [...this.timers, timer];
    this.onTimersChanged();
    const unref = (): void => {
      timer.keepsProcessAlive = false;
      this.onTimersChanged();
    };
    return { cancel: () => this.#remove(timer), unref };
  }

  #remove(timer: PendingTimer): void {
    this.timers = this.timers.filter((one) => one !== timer);
    this.onTimersChanged();
  }
}

class AutoAdvancingTime extends ManualTime {
  readonly #stepMs: number;
  #ticker: NodeJS.Timeout | undefined;

  constructor(stepMs: number) {
    super();
    this.#stepMs = stepMs;
  }

  protected override onTimersChanged(): void {
    if (this.timers.length === 0) {
      clearInterval(this.#ticker);
      this.#ticker = undefined;
      return;
    }
    this.#ticker ??= setInterval(() => this.advance(this.#stepMs), 1);
    if (this.timers.some(({ keepsProcessAlive }) => keepsProcessAlive)) this.#ticker.ref();
    else this.#ticker.unref();
  }
}

/**
 * A network stack whose clock is advanced by `stepMs` on each tick of a real 1 ms interval timer.
 * The clock stands still while the process is starved of CPU, so a peer in the same process can
 * always reply before a timeout expires. A larger step shortens long waits.
 */
export function steppedStack(stepMs = 1): NetworkStack {
  return new AutoAdvancingTime(stepMs).stack;
}

/** A client platform with a {@link steppedStack}. */
export function steppedPlatform(stepMs = 1): ClientPlatform {
  const stack = steppedStack(stepMs);
  return { ...systemPlatform, stack, uptimeMs: () => stack.nowMs() };
}

/** Resolves when `durationMs` have passed on the clock of `stack`. */
export function elapse(stack: NetworkStack, durationMs: number): Promise<void> {
  return new Promise((resolve) => stack.after(durationMs, resolve));
}

/** Polls until the condition holds. Fails after {@link GENEROUS_TIMEOUT_MS}. */
export async function until(what: string, isConditionMet: () => boolean): Promise<void> {
  const deadlineMs = performance.now() + GENEROUS_TIMEOUT_MS;
  while (!isConditionMet()) {
    assert.ok(performance.now() < deadlineMs, `timed out waiting for ${what}`);
    await pause(POLL_MS);
  }
}
