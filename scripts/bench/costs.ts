import { readFileSync, statSync } from "node:fs";
import { tmpdir } from "node:os";

/** The unit of processor times in /proc: 100 a second on every Linux. */
const TICK_US = 10_000;
/** The unit of /proc/diskstats, whatever the disk's own is. */
const SECTOR_BYTES = 512;

/**
 * What a disk has done. Not what /proc says of a process: it counts a whole large page where one block of it
 * changed.
 */
interface DiskCount {
  readonly writtenBytes: number;
  readonly flushes: number;
}

/** What processes and their disk had done at one moment. */
export interface CostCount {
  readonly processorUs: readonly number[];
  readonly leaderLoopUs: number;
  readonly disk: DiskCount;
}

/** Costs of one request (Linux). What other programs write meanwhile counts, too. */
export interface Costs {
  readonly leaderUs: number;
  /** The part of it that its first thread takes: a node's loop. */
  readonly leaderLoopUs: number;
  readonly followerUs: number;
  readonly writtenBytes: number;
  readonly flushes: number;
  /** Of the node that has most, in bytes. */
  readonly residentBytes: number;
}

export function countCosts(pids: readonly number[]): CostCount {
  return {
    processorUs: pids.map((pid) => processorUs(pid)),
    leaderLoopUs: processorUs(`${pids[0]}/task/${pids[0]}`),
    disk: countDisk(),
  };
}

export function costsSince(before: CostCount, pids: readonly number[], requests: number): Costs {
  const { processorUs: now, leaderLoopUs, disk } = countCosts(pids);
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

/** Of the disk that temporary folders are on; where they are in memory, there is nothing to count. */
function countDisk(): DiskCount {
  const { dev } = statSync(tmpdir());
  const [major, minor] = [(dev >> 8) & 0xfff, (dev & 0xff) | ((dev >> 12) & 0xfff00)];
  const lines = readFileSync("/proc/diskstats", "utf8").split("\n");
  const found = lines
    .map((line) => line.trim().split(/\s+/u))
    .find(([first, second]) => Number(first) === major && Number(second) === minor);
  // The names of the fields are in the kernel's admin-guide/iostats: the tenth counts sectors written.
  return {
    writtenBytes: Number(found?.[9] ?? Number.NaN) * SECTOR_BYTES,
    flushes: Number(found?.[18] ?? Number.NaN),
  };
}
