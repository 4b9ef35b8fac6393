import { openSync, readSync } from "node:fs";
import type { Clock, Timer } from "../ports/clock.ts";
import { SuspendAwareClock } from "./suspend-aware-clock.ts";
import type { ReadUptime } from "./suspend-aware-clock.ts";

/**
 * A clock based on Node's monotonic time and event loop. On Linux, it stops while the machine is
 * suspended.
 */
const awakeClock: Clock = {
  nowMs: () => performance.now(),

  after(delayMs: number, fn: () => void): Timer {
    // Round up, because Node.js truncates the delay. A caller waiting for a deadline would
    // otherwise wake early and wait again.
    const timeout = setTimeout(fn, Math.max(0, Math.ceil(delayMs)));
    return { cancel: () => clearTimeout(timeout) };
  },

  // Runs `fn` in the event loop's check phase, after all sockets that were ready in this iteration
  // have been read. A microtask would run too early, right after the current socket's callback.
  soon(fn: () => void): void {
    setImmediate(fn);
  },
};

/** Holds the seconds since boot with two decimals, followed by the idle time. */
const UPTIME_FILE = "/proc/uptime";

/**
 * Returns a function that reads the uptime (CLOCK_BOOTTIME). Each read takes 2 to 3 µs. The file
 * stays open, so reading works even when the process has no free descriptors. If the file is
 * unreadable, the function returns null, and the clock cannot detect that the machine was
 * suspended.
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
