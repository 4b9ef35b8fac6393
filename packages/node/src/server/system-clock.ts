import { openSync, readSync } from "node:fs";
import type { Clock, Timer } from "../ports/clock.ts";
import { SuspendAwareClock } from "./suspend-aware-clock.ts";
import type { ReadUptime } from "./suspend-aware-clock.ts";

/** The monotonic clock and the process's event loop. */
const awakeClock: Clock = {
  nowMs: () => performance.now(),

  after(delayMs: number, fn: () => void): Timer {
    // Node.js drops the fraction: whoever waits for a moment would be woken before it, and once more.
    const timeout = setTimeout(fn, Math.max(0, Math.ceil(delayMs)));
    return { cancel: () => clearTimeout(timeout) };
  },

  // The check phase: after every socket that was ready in this turn has been read. A microtask
  // would run after each socket's callback.
  soon(fn: () => void): void {
    setImmediate(fn);
  },
};

/** Seconds since boot with two decimals, then those that the processors were idle. */
const UPTIME_FILE = "/proc/uptime";

/**
 * Reads CLOCK_BOOTTIME in 2 to 3 µs by a descriptor that stays open, which also works when no other
 * is free. Null: the system shows it to nobody, and suspensions go unnoticed.
 */
function openUptime(): ReadUptime {
  let descriptor: number;
  try {
    descriptor = openSync(UPTIME_FILE, "r");
  } catch {
    return () => null;
  }
  const text = Buffer.alloc(64);
  return () => {
    try {
      const seconds = Number.parseFloat(
        text.toString("latin1", 0, readSync(descriptor, text, 0, 64, 0)),
      );
      return Number.isFinite(seconds) ? seconds * 1000 : null;
    } catch {
      return null;
    }
  };
}

/**
 * The machine's monotonic clock, which goes on while it is suspended, and the process's event loop.
 * Node's own does so by itself on macOS (mach_continuous_time) and Windows, but not on Linux.
 */
export const systemClock: Clock =
  process.platform === "linux" ? new SuspendAwareClock(awakeClock, openUptime()) : awakeClock;
