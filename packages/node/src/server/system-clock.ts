import { openSync, readSync } from "node:fs";
import type { Clock, Timer } from "../ports/clock.ts";
import { SuspendAwareClock } from "./suspend-aware-clock.ts";
import type { ReadUptime } from "./suspend-aware-clock.ts";

/** The monotonic clock and the process's event loop. */
const awakeClock: Clock = {
  nowMs: () => performance.now(),

  after(delayMs: number, fn: () => void): Timer {
    // Node.js truncates the delay, so a caller waiting for a deadline would wake early and wait
    // again.
    const timeout = setTimeout(fn, Math.max(0, Math.ceil(delayMs)));
    return { cancel: () => clearTimeout(timeout) };
  },

  // Runs in the event loop's check phase, after every socket that was ready in this iteration has
  // been read. A microtask would run after each socket's callback.
  soon(fn: () => void): void {
    setImmediate(fn);
  },
};

/** Holds the seconds since boot with two decimals, followed by the idle time. */
const UPTIME_FILE = "/proc/uptime";

/**
 * Reads CLOCK_BOOTTIME in 2 to 3 µs. The descriptor stays open, so this works even when none are
 * free. If the file is unreadable, the reader returns null and suspensions go unnoticed.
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
 * The process's event loop, and a monotonic clock that keeps running while the machine is
 * suspended. Node's own clock does that on macOS (mach_continuous_time) and Windows, but not on
 * Linux.
 */
export const systemClock: Clock =
  process.platform === "linux" ? new SuspendAwareClock(awakeClock, openUptime()) : awakeClock;
