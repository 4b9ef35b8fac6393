import { getHeapStatistics } from "node:v8";
import { allocatedBytes } from "./allocations.ts";

/** What a check has used. Neither number depends on the wall clock. */
interface Cost {
  readonly cpuMs: number;
  /** All that was allocated, on the JavaScript heap and in buffers, whether or not it was kept. */
  readonly allocatedBytes: number;
}

/**
 * The allowed cost of an input: a base amount plus an amount per input byte. It includes the
 * target's own checks.
 */
export interface CostLimit {
  readonly baseMs: number;
  readonly usPerByte: number;
  readonly baseBytes: number;
  readonly bytesPerByte: number;
}

export const MIB: number = 1024 * 1024;

/** Far above what linear parsers need, and far below what quadratic ones need for the largest inputs. */
export const COST_LIMIT: CostLimit = {
  baseMs: 200,
  usPerByte: 4,
  baseBytes: 8 * MIB,
  bytesPerByte: 1000,
};

export class TooCostly extends Error {
  override readonly name = "TooCostly";
}

/** An input that seems too costly is measured this many more times. */
const REPEATS = 3;

/**
 * Runs `check`. Compilation, garbage collection and other work on the core can make one run costly, so
 * only the cheapest of several counts.
 *
 * @throws TooCostly
 */
export async function withinLimit<T>(
  limit: CostLimit,
  inputBytes: number,
  check: () => T | Promise<T>,
): Promise<T> {
  const allowedMs = limit.baseMs + (limit.usPerByte * inputBytes) / 1000;
  const allowedBytes = limit.baseBytes + limit.bytesPerByte * inputBytes;
  let [leastMs, leastBytes] = [Infinity, Infinity];
  for (let run = 0; run <= REPEATS; run++) {
    const before = readUsage();
    const result = await check();
    const after = readUsage();
    leastMs = Math.min(leastMs, after.cpuMs - before.cpuMs);
    leastBytes = Math.min(leastBytes, after.allocatedBytes - before.allocatedBytes);
    if (leastMs <= allowedMs && leastBytes <= allowedBytes) return result;
  }
  const excess =
    leastBytes > allowedBytes
      ? `allocates ${leastBytes} bytes of ${allowedBytes} allowed`
      : `takes ${leastMs.toFixed(0)} ms of ${allowedMs.toFixed(0)} allowed`;
  throw new TooCostly(`an input of ${inputBytes} bytes ${excess}`);
}

function readUsage(): Cost {
  const { user, system } = process.threadCpuUsage();
  return {
    cpuMs: (user + system) / 1000,
    allocatedBytes: getHeapStatistics().total_allocated_bytes + allocatedBytes(),
  };
}
