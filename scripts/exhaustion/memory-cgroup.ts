import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { report } from "../deploy/terminal.ts";
import { INTERRUPTED } from "../terminal/read-options.ts";

const LIMIT_BYTES = 512 * 1024 * 1024;

/** A memory limit, in a new cgroup (v1 or v2). */
export class MemoryCgroup {
  readonly #path: string;

  /** @throws the system's error if this process may not set one. */
  constructor(name: string, limitBytes: number) {
    const { parent, limitFile } = placeForLimits(readFileSync("/proc/self/cgroup", "utf8"));
    this.#path = join(parent, name);
    mkdirSync(this.#path);
    try {
      writeFileSync(join(this.#path, limitFile), String(limitBytes), { flag: "r+" });
      // With swap, a node that exceeds its limit would survive.
      const swapLimit = join(this.#path, "memory.swap.max");
      if (existsSync(swapLimit)) writeFileSync(swapLimit, "0");
    } catch (error) {
      this.remove();
      throw error;
    }
  }

  /** Runs a daemon inside. It drops the path of Node.js, so that the launcher adds its flags. */
  get commandPrefix(): string[] {
    return ["sh", "-c", 'echo $$ >"$0/cgroup.procs" && shift && exec "$@"', this.#path];
  }

  /** Its processes must have ended. */
  remove(): void {
    if (existsSync(this.#path)) rmdirSync(this.#path);
  }
}

/**
 * Adds three limits of 512 MiB to `resources`, which a signal then disposes of. If this process may
 * not set them, it reports the proof as skipped, and returns null.
 */
export function limitThreeNodes(resources: AsyncDisposableStack): MemoryCgroup[] | null {
  const limits: MemoryCgroup[] = [];
  try {
    for (const id of ["n1", "n2", "n3"]) {
      const limit = new MemoryCgroup(`quorate-${process.pid}-${id}`, LIMIT_BYTES);
      limits.push(resources.adopt(limit, () => limit.remove()));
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
