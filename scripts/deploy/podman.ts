/** A private container engine, which shares no storage, network or process with the machine's. */
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { hasProgram, ROOT_ARCHIVE } from "./debian-root.ts";

const PROGRAMS = ["podman", "crun", "docker-compose", "iptables", "ip", "unshare"];
/** podman keeps these outside the PATH. */
const PLUGINS = ["netavark", "aardvark-dns"];
const PLUGIN_FOLDERS = ["/usr/lib/podman", "/usr/libexec/podman"];
const NAMESPACES = "--net --mount --ipc --uts --cgroup --pid --fork --kill-child --mount-proc";
const START_TIMEOUT_MS = 300_000;

/** What this machine lacks for the engine, or null. */
export function checkPodmanSupport(): string | null {
  if (process.getuid?.() !== 0) return "it needs root";
  if (!existsSync("/sys/fs/cgroup/memory")) return "it needs cgroup v1";
  const missing = [
    ...PROGRAMS.filter((program) => !hasProgram(program)),
    ...PLUGINS.filter((name) => !PLUGIN_FOLDERS.some((folder) => existsSync(join(folder, name)))),
    ...(existsSync(ROOT_ARCHIVE) || hasProgram("debootstrap") ? [] : ["debootstrap"]),
  ];
  if (missing.length > 0) return `it needs ${missing.join(", ")}`;
  const { stdout } = spawnSync("docker-compose", ["version", "--short"], { encoding: "utf8" });
  return stdout.startsWith("1.") ? "it needs docker-compose 2 or newer" : null;
}

export class Podman {
  /** With these, `docker` and `docker compose` reach this engine. */
  readonly variables: Readonly<Record<string, string>>;
  readonly #folder: string;
  readonly #cgroups: string[] = [];
  #child: ChildProcess | null = null;

  constructor(folder: string) {
    this.#folder = folder;
    mkdirSync(join(folder, "bin"), { recursive: true });
    const docker = `#!/bin/sh
      [ "$1" = compose ] || exec podman --url "$DOCKER_HOST" "$@"
      shift; exec docker-compose "$@"`;
    writeFileSync(join(folder, "bin/docker"), docker, { mode: 0o755 });
    this.variables = {
      PATH: join(folder, "bin"),
      DOCKER_HOST: `unix://${folder}/socket`,
      DOCKER_BUILDKIT: "0",
      COMPOSE_BAKE: "false",
    };
    process.once("exit", this.#stop);
  }

  /**
   * Starts the engine, with Debian and this Node.js tagged as `image`. Returns why it cannot start
   * on this machine, or null.
   */
  async start(image: string): Promise<string | null> {
    if (!existsSync(ROOT_ARCHIVE)) return `${ROOT_ARCHIVE} is missing`;
    try {
      this.#makeCgroups();
    } catch (error) {
      return `it needs root and writable cgroups: ${String(error)}`;
    }
    const folder = this.#folder;
    const enter = this.#cgroups.map((group) => `echo $$ >'${group}/cgroup.procs'`);
    const script = ["exec >log 2>&1", ...enter, `exec unshare ${NAMESPACES} bash "$@"`].join("\n");
    const engine = join(import.meta.dirname, "podman-engine.sh");
    const args = [engine, folder, image, ROOT_ARCHIVE, process.execPath];
    this.#child = spawn("sh", ["-ec", script, "sh", ...args], {
      cwd: folder,
      env: { PATH: process.env["PATH"], HOME: folder },
      stdio: "ignore",
    });
    const signal = AbortSignal.timeout(START_TIMEOUT_MS);
    while (this.#child.exitCode === null) {
      if (existsSync(join(folder, "socket"))) return null;
      await sleep(100, null, { signal });
    }
    const log = readFileSync(join(folder, "log"), "utf8");
    return `it starts no container: ${log.trim().split("\n").at(-1)}`;
  }

  [Symbol.dispose](): void {
    this.#stop();
  }

  /** Synchronous, so that it also works when the proof is interrupted. */
  readonly #stop = (): void => {
    process.off("exit", this.#stop);
    this.#child?.kill("SIGKILL");
    // A cgroup is busy until the kernel has ended every process of the namespace.
    const remove = `for group; do for try in $(seq 50); do
      find "$group" -depth -type d -delete && break; sleep 0.2
    done; done`;
    spawnSync("sh", ["-c", remove, "sh", ...this.#cgroups]);
  };

  /** Creates the cgroups below this process's own, so that its limits also apply to the containers. */
  #makeCgroups(): void {
    const own = readFileSync("/proc/self/cgroup", "utf8");
    const name = `quorate-proof-${crypto.randomUUID()}`;
    for (const [, kind = "", path = ""] of own.matchAll(/^\d+:(?:name=)?([^:\n]+):(.*)$/gmu)) {
      const group = join("/sys/fs/cgroup", kind, path, name);
      mkdirSync(group);
      this.#cgroups.push(group);
      // A new cpuset is empty, and accepts no process.
      for (const file of kind === "cpuset" ? ["cpuset.cpus", "cpuset.mems"] : []) {
        writeFileSync(join(group, file), readFileSync(join(group, "..", file)));
      }
    }
  }
}
