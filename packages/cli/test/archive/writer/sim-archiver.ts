import { RequestError } from "@quorate/client/lib";
import type { SeededRandom } from "@quorate/wire/random";

import { type ArchiveTarget, compareEntries, TargetError } from "../../../src/archive/target.ts";
import {
  type ArchiveSource,
  type ArchiverPorts,
  initialProgress,
} from "../../../src/archive/writer/archiver-ports.ts";
import { runArchiver } from "../../../src/archive/writer/archiver.ts";
import type { ModelCluster } from "./model-cluster.ts";
import type { VirtualClock } from "./virtual-clock.ts";

/** The simulated environment of an archiver's process. */
export interface ArchiverEnvironment {
  readonly clock: VirtualClock;
  readonly cluster: ModelCluster;
  readonly random: SeededRandom;
  readonly archivers: readonly SimArchiver[];
  readonly objects: ReadonlyMap<string, Uint8Array>;
  readonly isTargetUp: boolean;
  /** The probability that a write to the target takes effect, and then reports a failure. */
  readonly lostReplies: number;
  readonly backupMs: number;
  readonly retentionMs: number;
  store(name: string, bytes: Uint8Array): void;
  remove(name: string): void;
  /** Called after each change of the target. */
  onChange(by: SimArchiver, name: string): void;
}

/** One process. While it is paused or dead, none of its calls begins or returns. */
export class SimArchiver {
  readonly lines: string[] = [];
  readonly progress = initialProgress(0);
  /** Why it has ended, or null. */
  error: Error | null = null;
  isKilled = false;
  readBytes = 0;
  readonly #world: ArchiverEnvironment;
  readonly #stop = new AbortController();
  readonly #abandon = new AbortController();
  #pausedUntilMs = 0;
  #file: Uint8Array | null = null;

  constructor(
    world: ArchiverEnvironment,
    host: string,
    retentionMs: number | null = world.retentionMs,
  ) {
    const { clock, archivers } = world;
    this.#world = world;
    this.progress.upToDateAtMs += clock.nowMs();
    const ports: Omit<ArchiverPorts, "retentionMs"> = {
      source: this.#source(),
      target: this.#target(),
      clock: {
        nowMs: () => clock.nowMs(),
        sleep: (ms, signal) => this.#sleep(ms, signal),
      },
      process: { host, pidSpace: "", pid: archivers.length, startTime: "" },
      hasExited: (other) => other.host === host && archivers[other.pid]?.isRunning === false,
      log: (_level, message) => void this.lines.push(message),
      progress: this.progress,
    };
    const signals = { stop: this.#stop.signal, abandon: this.#abandon.signal };
    runArchiver(ports, retentionMs, signals).catch(
      (error: unknown) => (this.error = error as Error),
    );
  }

  get isRunning(): boolean {
    return !this.isKilled && this.error === null;
  }

  get lagMs(): number {
    return this.#world.clock.nowMs() - this.progress.upToDateAtMs;
  }

  pause(durationMs: number): void {
    this.#pausedUntilMs = this.#world.clock.nowMs() + durationMs;
  }

  loseScratchFile(): void {
    this.#file = null;
  }

  stop(): void {
    this.#stop.abort(new Error("stopped"));
    void this.#world.clock.sleep(3000).then(() => this.#abandon.abort(this.#stop.signal.reason));
  }

  async #sleep(durationMs: number, signal: AbortSignal): Promise<void> {
    const { clock } = this.#world;
    try {
      await clock.sleep(durationMs, signal);
    } finally {
      while (clock.nowMs() < this.#pausedUntilMs) {
        await clock.sleep(this.#pausedUntilMs - clock.nowMs());
      }
      if (this.isKilled) await new Promise(() => undefined);
    }
  }

  async #call<T>(work: () => T, signal: AbortSignal): Promise<T> {
    const { random } = this.#world;
    await this.#sleep(random.between(1, 30), signal);
    try {
      return work();
    } finally {
      await this.#sleep(random.between(1, 30), signal);
    }
  }

  #source(): ArchiveSource {
    const { cluster, clock } = this.#world;
    const ask = <T>(work: () => T, signal: AbortSignal): Promise<T> =>
      this.#call(() => {
        if (cluster.isUp) return work();
        throw new RequestError("noLeader", "notApplied", { message: "no leader" });
      }, signal);
    return {
      read: async (after, signal) => {
        const reply = await ask(() => cluster.read(after), signal);
        this.readBytes += reply.records.length;
        return reply;
      },
      withBackup: async (signal, use) => {
        const { summary, bytes } = await ask(() => cluster.backup(), signal);
        await clock.sleep(this.#world.backupMs, signal);
        this.#file = bytes;
        return await use(summary, "file");
      },
    };
  }

  #target(): ArchiveTarget {
    const world = this.#world;
    const { objects } = world;
    const down = (): TargetError => new TargetError("unreachable", "the target is down");
    const ask = <T>(work: () => T): Promise<T> =>
      this.#call(() => {
        if (world.isTargetUp) return work();
        throw down();
      }, this.#abandon.signal);
    const change = (name: string, work: () => void): Promise<void> =>
      ask(() => {
        work();
        world.onChange(this, name);
        if (world.random.chance(world.lostReplies)) throw down();
      });
    const put = (name: string, bytes: Uint8Array): Promise<void> =>
      change(name, () => world.store(name, bytes));
    const get = (name: string): Promise<Uint8Array> =>
      ask(() => objects.get(name) ?? raise(new TargetError("missing", name)));
    return {
      location: "target",
      put,
      get,
      create: (name, bytes) =>
        change(name, () =>
          objects.has(name) ? raise(new TargetError("exists", name)) : world.store(name, bytes),
        ),
      upload: (name) => put(name, this.#file ?? raise(new TargetError("missing", "file"))),
      delete: (name) => change(name, () => world.remove(name)),
      async *stream(name) {
        yield await get(name);
      },
      async *list(folder) {
        yield* await ask(() => {
          const inside = [...objects].filter(([name]) => name.startsWith(`${folder}/`));
          const entries = inside.map(([path, { length: sizeBytes }]) => {
            const [name = "", ...rest] = path.slice(folder.length + 1).split("/");
            return [name, { name, isFolder: rest.length > 0, sizeBytes }] as const;
          });
          return [...new Map(entries).values()].toSorted(compareEntries);
        });
      },
    };
  }
}

function raise(error: Error): never {
  throw error;
}
