import { readFileSync } from "node:fs";

/** A cgroup in which the kernel kills processes when memory runs out. */
export interface LimitedCgroup {
  readonly folder: string;
  readonly version: 1 | 2;
  /** When the module was loaded. */
  readonly limitBytes: number;
}

/** The folders of this process's memory cgroup and of its parents. Not all of them need exist. */
export function cgroupFolders(): string[] {
  const groups = readText("/proc/self/cgroup");
  const v1 = /^\d+:(?:[^:]*,)?memory(?:,[^:]*)?:(.*)$/mu.exec(groups)?.[1];
  const names = (v1 ?? /^0::(.*)$/mu.exec(groups)?.[1] ?? "").split("/");
  const root = v1 === undefined ? "/sys/fs/cgroup" : "/sys/fs/cgroup/memory";
  return names.map((_, depth) => root + names.slice(0, depth + 1).join("/"));
}

export function limitedCgroups(folders: readonly string[] = cgroupFolders()): LimitedCgroup[] {
  return folders
    .flatMap((folder) => [
      { folder, version: 1 as const },
      { folder, version: 2 as const },
    ])
    .map((cgroup) => ({ ...cgroup, limitBytes: limitOf(cgroup) }))
    .filter(({ limitBytes }) => limitBytes < Infinity);
}

/** Whether the kernel kills the other processes of this cgroup with its victim, as in Kubernetes. */
export function isKilledAsAWhole(folders: readonly string[] = cgroupFolders()): boolean {
  return folders.some((folder) => readNumber(folder, "oom.group") === 1);
}

/** No limit shows as 0, as "max", or as a huge number that is not a safe integer. */
export function isLimit(bytes: number): boolean {
  return bytes > 0 && Number.isSafeInteger(bytes);
}

/**
 * Whether each of them has this much left. Unlike `process.availableMemory()`, it counts as free what
 * the kernel drops on demand.
 */
export function hasFreeBytes(cgroups: readonly LimitedCgroup[], neededBytes: number): boolean {
  return cgroups.every((cgroup) => {
    const usedBytes = readNumber(
      cgroup.folder,
      cgroup.version === 2 ? "current" : "usage_in_bytes",
    );
    // A limit that was raised since must not stop innocent handlers. The kernel enforces a lowered one.
    const unusedBytes = Math.max(cgroup.limitBytes, limitOf(cgroup)) - usedBytes;
    return unusedBytes >= neededBytes || unusedBytes + cachedBytesIn(cgroup) >= neededBytes;
  });
}

/**
 * A running container can be resized. `memory.high` does not count: there the kernel only reclaims and
 * throttles, so a healthy cgroup that swaps stays at it, and may exceed it.
 */
function limitOf({ folder, version }: Omit<LimitedCgroup, "limitBytes">): number {
  const bytes = readNumber(folder, version === 2 ? "max" : "limit_in_bytes");
  return isLimit(bytes) ? bytes : Infinity;
}

/** The contents of files, and the kernel's caches of their names and inodes. */
function cachedBytesIn({ folder, version }: LimitedCgroup): number {
  const statistics = readText(`${folder}/memory.stat`);
  const read = (name: string): number =>
    Number(new RegExp(`^${name} (\\d+)$`, "mu").exec(statistics)?.[1] ?? 0);
  // Not `file` or `cache`, which include shared memory and tmpfs.
  if (version === 2) return read("active_file") + read("inactive_file") + read("slab_reclaimable");
  // Only the totals include the cgroups below. v1 does not say how much of the kernel's memory is
  // cache, so all of it counts. If that is too much, the kernel kills only the handlers' process.
  const kernelBytes = readNumber(folder, "kmem.usage_in_bytes");
  return read("total_active_file") + read("total_inactive_file") + kernelBytes;
}

/** 0 if the file is missing, and NaN for "max". */
function readNumber(folder: string, name: string): number {
  return Number(readText(`${folder}/memory.${name}`));
}

/** Empty if the file cannot be read, as on a system without cgroups. */
export function readText(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
