import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { until } from "@quorate/testkit/eventually";
import { report } from "../deploy/terminal.ts";
import { INTERRUPTED } from "../terminal/read-options.ts";

const LIMIT_BYTES = 512 * 1024 * 1024;

/** A memory limit, in a new cgroup (v1 or v2). */
export class MemoryCgroup {
  readonly path: string;
  readonly #limitFile: string;

  /** @throws the system's error if this process may not set one. */
  constructor(name: string, limitBytes: number) {
    const { parent, limitFile } = placeForLimits(readFileSync("/proc/self/cgroup", "utf8"));
    this.path = join(parent, name);
    this.#limitFile = limitFile;
    mkdirSync(this.path);
    try {
      this.setLimit(limitBytes);
      // With swap, a node that exceeds its limit would survive.
      const swapLimit = join(this.path, "memory.swap.max");
      if (existsSync(swapLimit)) writeFileSync(swapLimit, "0");
    } catch (error) {
      this.remove();
      throw error;
    }
  }

  /** Runs a daemon inside. It drops the path of Node.js, so that the launcher adds its flags. */
  get commandPrefix(): string[] {
    return ["sh", "-c", 'echo $$ >"$0/cgroup.procs" && shift && exec "$@"', this.path];
  }

  /** How many of its processes the kernel has killed for lack of memory. */
  get killCount(): number {
    return this.#readCounter(this.#isV1 ? "memory.oom_control" : "memory.events", "oom_kill");
  }

  /** Including cached files. */
  get usedBytes(): number {
    return Number(this.#read(this.#isV1 ? "memory.usage_in_bytes" : "memory.current"));
  }

  get cachedBytes(): number {
    const read = (name: string): number => this.#readCounter("memory.stat", name);
    return read("active_file") + read("inactive_file");
  }

  setLimit(bytes: number): void {
    writeFileSync(join(this.path, this.#limitFile), String(bytes), { flag: "r+" });
  }

  /** Its processes must have ended. */
  remove(): void {
    if (existsSync(this.path)) rmdirSync(this.path);
  }

  /** The handlers' processes of a killed node take a moment to end. */
  async [Symbol.asyncDispose](): Promise<void> {
    await until(`the end of the processes in ${this.path}`, () => {
      try {
        this.remove();
        return true;
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code === "EBUSY") return false;
        throw error;
      }
    });
  }

  get #isV1(): boolean {
    return this.#limitFile !== "memory.max";
  }

  #read(file: string): string {
    return readFileSync(join(this.path, file), "utf8");
  }

  #readCounter(file: string, name: string): number {
    return Number(new RegExp(`^${name} (\\d+)$`, "mu").exec(this.#read(file))?.[1]);
  }
}

/**
 * Adds `count` limits of 512 MiB to `resources`, which a signal then disposes of. If this process may
 * not set them, it reports the proof as skipped, and returns null.
 */
export function limitNodes(resources: AsyncDisposableStack, count: number): MemoryCgroup[] | null {
  const limits: MemoryCgroup[] = [];
  try {
    for (let number = 1; number <= count; number++) {
      const limit = new MemoryCgroup(`quorate-${process.pid}-n${number}`, LIMIT_BYTES);
      limits.push(resources.use(limit));
    }
  } catch (error) {
    report("skipped", `cannot set a memory limit in a new cgroup: ${String(error)}`);
    return null;
  }
  const stop = (): void => void resources.disposeAsync().finally(() => process.exit(INTERRUPTED));
  process.on("SIGINT", stop).on("SIGTERM", stop);
  return limits;
}

/**
 * Where a process can create a cgroup with a memory limit, given its /proc/self/cgroup. In v2, only
 * the root can both hold processes and limit its children, so the new cgroup is a sibling.
 */
export function placeForLimits(own: string): {
  readonly parent: string;
  readonly limitFile: string;
} {
  const v1 = /^\d+:memory:(?<path>.*)$/mu.exec(own)?.groups?.["path"];
  if (v1 !== undefined) {
    return { parent: join("/sys/fs/cgroup/memory", v1), limitFile: "memory.limit_in_bytes" };
  }
  const v2 = /^0::(?<path>.*)$/mu.exec(own)?.groups?.["path"] ?? "/";
  return { parent: join("/sys/fs/cgroup", dirname(v2)), limitFile: "memory.max" };
}

/** Returns a function that says how much memory the nodes took at most since its last call. */
export function watchMemory(
  limits: readonly MemoryCgroup[],
  resources: AsyncDisposableStack,
): () => string {
  let peaks = limits.map(() => 0);
  const timer = setInterval(() => {
    peaks = limits.map(({ usedBytes, cachedBytes }, at) =>
      Math.max(peaks[at] ?? 0, usedBytes - cachedBytes),
    );
  }, 200).unref();
  resources.defer(() => clearInterval(timer));
  return () => {
    const sizes = peaks.map((bytes) => Math.floor(bytes / 2 ** 20));
    peaks = limits.map(() => 0);
    return `without cached files, the nodes took up to ${sizes.join(", ")} MiB`;
  };
}
