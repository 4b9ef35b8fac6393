import { readFileSync, statSync } from "node:fs";
import { tmpdir } from "node:os";

/** The unit of processor times in /proc: 100 a second on every Linux. */
const TICK_US = 10_000;
/** The sector size in /proc/diskstats, regardless of the disk's real sector size. */
const SECTOR_BYTES = 512;

/**
 * A disk's I/O counters. The per-process counters in /proc are not used, because they count a whole
 * large page when only one block of it changed.
 */
interface DiskCounters {
  readonly writtenBytes: number;
  readonly flushes: number;
}

/** A sample of the processes' CPU counters and their disk's I/O counters. */
export interface CostCounters {
  readonly processorUs: readonly number[];
  readonly leaderLoopUs: number;
  readonly disk: DiskCounters;
}

/**
 * Resource usage per request (Linux only). The disk figures include concurrent writes by other
 * programs.
 */
export interface Costs {
  readonly leaderUs: number;
  /** The part of `leaderUs` that is spent on the main thread, which runs the event loop. */
  readonly leaderLoopUs: number;
  readonly followerUs: number;
  readonly writtenBytes: number;
  readonly flushes: number;
  /** The largest resident memory of any node, in bytes. */
  readonly residentBytes: number;
}

export function readCostCounters(pids: readonly number[]): CostCounters {
  return {
    processorUs: pids.map((pid) => processorUs(pid)),
    leaderLoopUs: processorUs(`${pids[0]}/task/${pids[0]}`),
    disk: readDiskCounters(),
  };
}

export function costsSince(before: CostCounters, pids: readonly number[], requests: number): Costs {
  const { processorUs: now, leaderLoopUs, disk } = readCostCounters(pids);
  const spent = now.map((us, at) => (us - (before.processorUs[at] ?? 0)) / requests);
  const [leaderUs = Number.NaN, ...followers] = spent;
  return {
    leaderUs,
    leaderLoopUs: (leaderLoopUs - before.leaderLoopUs) / requests,
    followerUs: followers.reduce((sum, us) => sum + us, 0) / followers.length,
    writtenBytes: (disk.writtenBytes - before.disk.writtenBytes) / requests,
    flushes: (disk.flushes - before.disk.flushes) / requests,
    residentBytes: Math.max(...pids.map((pid) => memoryBytes(pid, "VmRSS"))),
  };
}

/** The CPU time of a process, or of the thread `PID/task/TID`. */
export function processorUs(task: number | string): number {
  const fields = readFileSync(`/proc/${task}/stat`, "utf8").split(") ").at(-1)?.split(" ") ?? [];
  return (Number(fields[11]) + Number(fields[12])) * TICK_US;
}

/** A process's resident memory now (`VmRSS`), or its maximum so far (`VmHWM`). */
export function memoryBytes(pid: number, field: "VmRSS" | "VmHWM"): number {
  const status = readFileSync(`/proc/${pid}/status`, "utf8");
  return 1024 * Number(new RegExp(`^${field}:\\s+(\\d+)`, "mu").exec(status)?.[1]);
}

/**
 * Reads the counters of the disk that holds temporary folders. They are NaN if those folders are in
 * memory.
 */
function readDiskCounters(): DiskCounters {
  const { dev } = statSync(tmpdir());
  const [major, minor] = [(dev >> 8) & 0xfff, (dev & 0xff) | ((dev >> 12) & 0xfff00)];
  const lines = readFileSync("/proc/diskstats", "utf8").split("\n");
  const fields = lines
    .map((line) => line.trim().split(/\s+/u))
    .find(([first, second]) => Number(first) === major && Number(second) === minor);
  // The names of the fields are in the kernel's admin-guide/iostats: the tenth counts sectors written.
  return {
    writtenBytes: Number(fields?.[9] ?? Number.NaN) * SECTOR_BYTES,
    flushes: Number(fields?.[18] ?? Number.NaN),
  };
}
