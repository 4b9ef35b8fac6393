import type { Configuration, NodeId, WatchEvent } from "@quorate/wire";
import { MemoryBudget } from "@quorate/node/internal/budget/memory-budget";
import { budgetWithin } from "@quorate/node/internal/config/memory-quota";
import { SESSION_TTL_DEFAULT_MS } from "@quorate/node/internal/kv/commands/kv-command";
import { KvStateMachine } from "@quorate/node/internal/kv/kv-state-machine";
import type { StoreLimits } from "@quorate/node/internal/kv/state/store-limits";
import { RAFT_DEFAULTS, RaftCore } from "@quorate/node/internal/raft/index";
import type { NodeAssembly } from "@quorate/node/internal/server/node-assembly";
import { SimDisk } from "@quorate/node/internal/sim/disk/sim-disk";
import { SimIdentity } from "../disk/sim-identity.ts";
import { SimSnapshotFiles, SimSnapshotStore } from "../disk/sim-snapshot-store.ts";
import { CALM_DISK, SimStorage } from "../disk/sim-storage.ts";
import { SimProcess } from "../machine/sim-process.ts";
import type { NodeFabric, NodeIngredients, NodePlace } from "../network/sim-fabric.ts";
import { streamFabric } from "../network/sim-fabric.ts";
import type { Stage } from "../machine/stage.ts";
import type { AppliedChanges } from "./applied-changes.ts";

const SNAPSHOTS = {
  logBytes: 10_000,
  pieceMaxBytes: 4000,
  sendBytesPerSecond: 10_000_000,
  damageChance: 0,
};
const TRAILING_ENTRIES = 50;

/** A node's data directory. */
export interface ServerData {
  readonly disk: SimDisk;
  readonly files: SimSnapshotFiles;
  readonly identity: SimIdentity;
}

export function emptyData(
  id: NodeId,
  configuration: Configuration,
  incarnation: string,
): ServerData {
  return {
    disk: new SimDisk(configuration, () => undefined),
    files: new SimSnapshotFiles(),
    identity: new SimIdentity(id, incarnation),
  };
}

export function copyOf({ disk, files, identity }: ServerData): ServerData {
  return {
    disk: SimDisk.copyOf(disk),
    files: SimSnapshotFiles.copyOf(files),
    identity: identity.copy(),
  };
}

/** A process of a node that has restored its state. */
export interface ServingNode {
  readonly id: NodeId;
  readonly process: SimProcess;
  readonly assembly: NodeAssembly;
  readonly budget: MemoryBudget;
}

export interface SimServerOptions {
  readonly id: NodeId;
  readonly place: NodePlace;
  readonly configuration: Configuration;
  readonly storeLimits: StoreLimits;
  readonly data: ServerData;
  readonly lineage: AppliedChanges;
  /** Called once for each change of the lineage. */
  readonly onChange: (event: WatchEvent) => void;
  /** Gives each process of the node a further observer, which is notified after `onChange`. */
  readonly observerOf?:
    | ((id: NodeId, machine: KvStateMachine) => NodeIngredients["observer"])
    | undefined;
  /** Default: that of a node without a memory limit. */
  readonly budgetBytes?: number | undefined;
  /** Default: the node does not serve etcd's API. */
  readonly etcd?:
    | { readonly sessionTtlMs: number; readonly onServing: (node: ServingNode) => void }
    | undefined;
}

/** The daemon's real components, with their default timing, on one data directory. */
export class SimServer {
  readonly id: NodeId;
  readonly host: string;
  readonly data: ServerData;
  /** That of its latest process. */
  budget: MemoryBudget | null = null;
  readonly #stage: Stage;
  readonly #options: SimServerOptions;
  #life: { process: SimProcess; storage: SimStorage; fabric: NodeFabric } | null = null;

  constructor(stage: Stage, options: SimServerOptions) {
    this.id = options.id;
    this.host = options.place.hostOf(options.id);
    this.data = options.data;
    this.#stage = stage;
    this.#options = options;
  }

  /** Null while it is down. */
  get process(): SimProcess | null {
    return this.#life?.process ?? null;
  }

  get isLeader(): boolean {
    return this.#life?.fabric.driver.live.role === "leader";
  }

  start(): void {
    if (this.#life !== null) return;
    const { scheduler, streams, trace, coverage } = this.#stage;
    const { disk, files, identity } = this.data;
    trace.record("start", this.host, identity.incarnation);
    streams.up(this.host);
    identity.started();
    files.keepOnly(disk.snapshot.lastIncludedIndex, disk.snapshot.lastIncludedTerm);
    const bootId = `${this.host}-${trace.count}`;
    const random = this.#stage.random.fork(bootId);
    const process = new SimProcess(scheduler, 1, () => undefined);
    const storage = new SimStorage({
      disk,
      process,
      scheduler,
      random: random.fork("disk"),
      speed: () => CALM_DISK,
      coverage,
      onSyncStarted: () => undefined,
      onFailure: () => this.crash(true),
    });
    const machine = new KvStateMachine();
    const recorded = { revision: 0 };
    const { configuration, place, storeLimits, etcd } = this.#options;
    const totalBytes = this.#options.budgetBytes ?? budgetWithin(Infinity, storeLimits.maxBytes);
    const budget = new MemoryBudget({ totalBytes, clock: process });
    this.budget = budget;
    const ingredients = {
      servesEtcd: etcd !== undefined,
      budget,
      ...this.#settings(),
      process,
      clock: process,
      random,
      machine,
      directory: this.#directory(process, storage),
      observer: this.#recorder(machine, recorded),
    };
    const fabric = streamFabric(ingredients, streams, configuration, { ...place, bootId });
    this.#life = { process, storage, fabric };
    fabric.driver.restore(() => {
      recorded.revision = machine.revision;
      this.#options.lineage.record(machine, machine.revision, this.#stage.nowMs);
      fabric.begin();
      etcd?.onServing({ id: this.id, process, assembly: fabric.assembly, budget });
    });
  }

  /** Unsynced writes are lost. Without power, its connections stay half open. */
  crash(hasPower: boolean): void {
    if (this.#life === null) return;
    this.#stage.trace.record("crash", this.host, 0);
    this.#life.process.kill();
    this.#life.storage.cut();
    this.#life = null;
    this.#stage.streams.down(this.host, hasPower);
    this.data.disk.crash(0);
    this.data.files.crash();
  }

  /** No sync completes for this long. The node still replies, but persists nothing. */
  stallDisk(durationMs: number): void {
    this.#stage.trace.record("disk stall", this.host, durationMs);
    this.data.disk.trouble.stalledUntilUs = this.#stage.scheduler.nowUs + durationMs * 1000;
  }

  #settings(): Pick<
    NodeIngredients,
    "config" | "tickIntervalMs" | "snapshots" | "sessionTtlMs" | "storeLimits" | "createCore"
  > {
    return {
      config: { ...RAFT_DEFAULTS, trailingEntries: TRAILING_ENTRIES, nodeId: this.id },
      tickIntervalMs: 10,
      snapshots: SNAPSHOTS,
      sessionTtlMs: this.#options.etcd?.sessionTtlMs ?? SESSION_TTL_DEFAULT_MS,
      storeLimits: this.#options.storeLimits,
      createCore: (...given) => new RaftCore(...given),
    };
  }

  #directory(process: SimProcess, storage: SimStorage): NodeIngredients["directory"] {
    const { disk, files, identity } = this.data;
    const later = (done: () => void): void => {
      this.#stage.scheduler.schedule(CALM_DISK.syncMeanUs, () => process.deliver(done));
    };
    const snapshots = new SimSnapshotStore({ files, current: () => disk.snapshot, later });
    return { storage, snapshots, identity, isFull: () => disk.trouble.isFull, afterSync: later };
  }

  #recorder(machine: KvStateMachine, recorded: { revision: number }): NodeIngredients["observer"] {
    const { lineage, onChange, observerOf } = this.#options;
    const other = observerOf?.(this.id, machine);
    return {
      onStep: () => undefined,
      onApplied: (...applied) => {
        const events = lineage.record(machine, recorded.revision, this.#stage.nowMs);
        for (const event of events) onChange(event);
        recorded.revision = machine.revision;
        other?.onApplied?.(...applied);
      },
      onSnapshotInstalled: (...installed) => {
        other?.onSnapshotInstalled?.(...installed);
        recorded.revision = machine.revision;
      },
    };
  }
}
