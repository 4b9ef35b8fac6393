import type { Configuration, NodeId } from "@quorate/wire";
import { InvariantViolation } from "@quorate/node/internal/sim/checkers/invariant-violation";
import type { SeededRandom } from "@quorate/wire/random";
import type { KvResult } from "@quorate/node/internal/kv/commands/kv-result";
import { KvStateMachine } from "@quorate/node/internal/kv/kv-state-machine";
import type { StoreLimits } from "@quorate/node/internal/kv/state/store-limits";
import type { Clock } from "@quorate/node/internal/ports/clock";
import type { SnapshotStore } from "@quorate/node/internal/ports/snapshot-store";
import type { RaftConfig } from "@quorate/node/internal/raft/index";
import { RaftCore } from "@quorate/node/internal/raft/index";
import { SuspendAwareClock } from "@quorate/node/internal/server/suspend-aware-clock";
import type { DriverObserver } from "@quorate/node/internal/driver/driver-outcomes";
import type { CreateCore, RaftDriver } from "@quorate/node/internal/driver/raft-driver";
import { FullDisk } from "../checkers/full-disk.ts";
import { LeaseMonitor } from "@quorate/node/internal/sim/checkers/lease-monitor";
import { FAULT_POLL_US } from "@quorate/node/internal/sim/disk/disk-trouble";
import type { SimDisk } from "@quorate/node/internal/sim/disk/sim-disk";
import type { NodeFabric, NodeIngredients } from "../network/sim-fabric.ts";
import { messageFabric, streamFabric } from "../network/sim-fabric.ts";
import type { SimIdentity } from "../disk/sim-identity.ts";
import type { CreateClient } from "../clients/create-client.ts";
import { SimProcess } from "./sim-process.ts";
import type { SimSnapshotFiles, SimSnapshotStoreOptions } from "../disk/sim-snapshot-store.ts";
import { isContentOf, SimSnapshotStore } from "../disk/sim-snapshot-store.ts";
import type { CrashableStorage, DiskSpeed, SimStorageContext } from "../disk/sim-storage.ts";
import { FULL_RETRY_MS, SimStorage } from "../disk/sim-storage.ts";
import type { SnapshotSettings } from "./snapshot-settings.ts";
import type { SimWorld } from "./sim-world.ts";
import type { SqliteDirectory } from "../disk/sqlite-directory.ts";
import { SqliteSimStorage } from "../disk/sqlite-sim-storage.ts";

/** Replaces parts of every node. A test supplies a broken part to prove that it is caught. */
export interface NodeParts {
  readonly createCore?: CreateCore;
  /** Also check the individual steps of a core from `createCore`. */
  readonly judgesSteps?: boolean;
  readonly createStorage?: (context: SimStorageContext) => CrashableStorage;
  readonly createSnapshots?: (options: SimSnapshotStoreOptions) => SnapshotStore;
  readonly createStateMachine?: () => KvStateMachine;
  readonly createClient?: CreateClient;
  readonly createClock?: (process: SimProcess) => Clock;
  /** Peers admit a server that has a new, empty directory under its old name. */
  readonly admitsWiped?: boolean;
}

/** The settings of a node that stay the same across restarts. */
export interface LifeOptions {
  readonly config: RaftConfig;
  readonly configuration: Configuration;
  readonly snapshots: SnapshotSettings;
  readonly sessionTtlMs: number;
  /** Null: the store keeps to the features of 0.1. */
  readonly storeLimits: StoreLimits | null;
  readonly servesEtcd?: boolean | undefined;
  readonly tickIntervalMs: number;
  /** The speed of this node's clock; 1 is accurate. */
  readonly clockRate: number;
  readonly diskSpeed: () => DiskSpeed;
  /** Mean duration of a turn of the process's event loop. */
  readonly turnMeanUs: () => number;
  /** The directory of a real database; null to use the storage model. */
  readonly directory: SqliteDirectory | null;
  readonly parts: NodeParts;
}

/** The machine that a process runs on: the state that outlives it, and its callbacks. */
export interface LifeHost {
  readonly id: NodeId;
  readonly world: SimWorld;
  readonly disk: SimDisk;
  readonly snapshotFiles: SimSnapshotFiles;
  readonly identity: SimIdentity;
  /** Whether this is the machine's current process. */
  isAlive(process: SimProcess): boolean;
  syncStarted(durationUs: number): void;
  /** A write or a sync failed: the process ends. */
  storageFailed(reason: string): void;
  /** The state was restored from a snapshot that ends at `index`. */
  restored(index: number, machine: KvStateMachine): void;
}

/** One process of a node, with the real driver, core and state machine, on a simulated machine. */
export class SimLife {
  readonly process: SimProcess;
  readonly storage: CrashableStorage;
  readonly driver: RaftDriver<KvResult>;
  readonly machine: KvStateMachine;
  readonly fabric: NodeFabric;
  readonly leases: LeaseMonitor;
  /** Its state is restored, and it is listening. */
  isReady = false;
  /** Membership changes that were requested but not yet processed. */
  changesAsked = 0;
  readonly #host: LifeHost;
  readonly #options: LifeOptions;
  readonly #clock: Clock;
  #core: RaftCore | null = null;

  /** Starts from the disk's contents. Throws `StorageError` if they are damaged. */
  constructor(host: LifeHost, options: LifeOptions, random: SeededRandom) {
    this.#host = host;
    this.#options = options;
    const { network, streams } = host.world;
    const { config, configuration, tickIntervalMs, parts } = options;
    const process = this.#createProcess(random.fork("turns"));
    this.process = process;
    this.#clock =
      parts.createClock?.(process) ?? new SuspendAwareClock(process, () => process.uptimeMs());
    this.leases = new LeaseMonitor(host.id, (config.heartbeatTicks + 1) * tickIntervalMs, process);
    this.storage = this.#createStorage(random.fork("disk"));
    host.identity.started(this.storage.bootNumber);
    this.machine = parts.createStateMachine?.() ?? new KvStateMachine();
    const ingredients = this.#ingredients(random);
    this.fabric =
      streams === null
        ? messageFabric(ingredients, network)
        : streamFabric(ingredients, streams, configuration);
    this.driver = this.fabric.driver;
  }

  /** As in the request router, a leader with a full disk refuses writes. */
  refusesWrites(): boolean {
    if (this.storage.state() === "ok" || this.driver.view().role !== "leader") return false;
    this.#host.world.coverage.add("writesRefusedByFullDisks");
    return true;
  }

  #createProcess(random: SeededRandom): SimProcess {
    const { id, disk, world } = this.#host;
    const { clockRate, turnMeanUs } = this.#options;
    const fullDisk = new FullDisk(id);
    const afterTurn = (): void => {
      world.checker.nodeTurned(id);
      this.#checkLease();
      // Only over streams do writes pass through the daemon's router, which must refuse them.
      if (this.#core === null || world.streams === null) return;
      fullDisk.turned(disk.trouble.isFull, this.#core);
    };
    return new SimProcess(world.scheduler, clockRate, afterTurn, () =>
      random.exponential(turnMeanUs()),
    );
  }

  /** Checks any lease that the node holds, even if no client is reading. */
  #checkLease(): void {
    if (!this.#options.config.leaseReads || this.#core === null) return;
    const readIndex = this.driver.leaseRead();
    if (readIndex === null) return;
    const view = this.driver.view();
    this.leases.check(view);
    const { lastApplied } = this.driver;
    this.#host.world.checker.leaseHeld(this.#host.id, view, { readIndex, lastApplied });
  }

  #createStorage(random: SeededRandom): CrashableStorage {
    const { disk, world } = this.#host;
    const { directory, parts, diskSpeed } = this.#options;
    const create = (context: SimStorageContext): CrashableStorage =>
      directory === null ? new SimStorage(context) : new SqliteSimStorage(context, directory);
    return (parts.createStorage ?? create)({
      disk,
      process: this.process,
      scheduler: world.scheduler,
      random,
      speed: diskSpeed,
      coverage: world.coverage,
      onSyncStarted: (durationUs) => this.#host.syncStarted(durationUs),
      onFailure: (reason) => this.#host.storageFailed(reason),
    });
  }

  #ingredients(random: SeededRandom): NodeIngredients {
    const { disk, identity } = this.#host;
    const { config, tickIntervalMs, snapshots, diskSpeed } = this.#options;
    const { process, machine, storage } = this;
    return {
      config,
      tickIntervalMs,
      snapshots,
      sessionTtlMs: this.#options.sessionTtlMs,
      storeLimits: this.#options.storeLimits,
      servesEtcd: this.#options.servesEtcd,
      process,
      clock: this.#clock,
      random,
      machine,
      directory: {
        storage,
        snapshots: this.#createSnapshots(random.fork("snapshots")),
        identity,
        isFull: () => disk.trouble.isFull,
        afterSync: (done) => {
          this.#whenWritten(1 + random.exponential(diskSpeed().syncMeanUs), done);
        },
      },
      observer: this.#observe(),
      createCore: this.#createCore,
    };
  }

  readonly #createCore: CreateCore = (...given) => {
    const { id, world } = this.#host;
    const { parts, config } = this.#options;
    const core = (parts.createCore ?? ((...from) => new RaftCore(...from)))(...given);
    this.#core = core;
    world.checker.nodeStarted(id, core);
    // For a deliberately broken core, the step checks would mask every other checker.
    const checksSteps = parts.createCore === undefined || parts.judgesSteps === true;
    if (checksSteps) world.checker.checkSteps(core, config);
    return core;
  };

  #observe(): DriverObserver<KvResult> {
    const { id, world } = this.#host;
    const { checker, coverage, trace, streams } = world;
    const { machine, leases } = this;
    return {
      onStep: () => {},
      onMessageSent: (to, message) => {
        checker.messageSent(id, to, message);
        leases.messageSent(message);
        if (streams !== null) trace.record("send", id, to, message);
      },
      onApplied: (entry, result) => {
        checker.applied(id, entry, result, machine.stateHash());
        checker.history.store.seen(id, entry.index, machine);
      },
      onSnapshotTaken: ({ lastIncludedIndex }) => {
        coverage.add("snapshotsTaken");
        trace.record("snapshot", id, lastIncludedIndex);
      },
      onSnapshotDamaged: () => coverage.add("snapshotsDamaged"),
      onSnapshotRejected: (_name, failure) => {
        throw new InvariantViolation("Snapshot Equals Replay", `${id} keeps its log: ${failure}`);
      },
      onSnapshotInstalled: ({ lastIncludedIndex }) => {
        coverage.add("snapshotsInstalled");
        coverage.add("watchesOverSnapshots", this.fabric.watches?.watcherCount ?? 0);
        trace.record("install", id, lastIncludedIndex);
        this.#host.restored(lastIncludedIndex, machine);
      },
    };
  }

  #createSnapshots(random: SeededRandom): SnapshotStore {
    const { snapshotFiles, disk, world } = this.#host;
    const { parts, diskSpeed, snapshots } = this.#options;
    const create =
      parts.createSnapshots ?? ((options): SnapshotStore => new SimSnapshotStore(options));
    return create({
      files: snapshotFiles,
      current: () => disk.snapshot,
      later: (done) => this.#whenWritten(1 + random.exponential(diskSpeed().syncMeanUs), done),
      readLater: (done) => {
        world.scheduler.schedule(1 + random.exponential(diskSpeed().syncMeanUs), () => {
          this.process.deliver(done);
        });
      },
      onResumed: () => world.coverage.add("snapshotResumes"),
      isSound: (bytes, name) => isContentOf(name, bytes) && !random.chance(snapshots.damageChance),
    });
  }

  /** Completes a write to a file other than the log, as soon as the disk's faults allow. */
  #whenWritten(delayUs: number, done: () => void): void {
    const { disk, world } = this.#host;
    world.scheduler.schedule(delayUs, () => {
      if (!this.#host.isAlive(this.process)) return;
      const { trouble } = disk;
      const stallUs = trouble.stalledUntilUs - world.scheduler.nowUs;
      if (trouble.isReadOnly) {
        this.process.deliver(() => this.#host.storageFailed("a snapshot file cannot be written"));
      } else if (trouble.isFull) {
        this.#whenWritten(FULL_RETRY_MS * 1000, done);
      } else if (stallUs > 0) {
        this.#whenWritten(Math.min(stallUs, FAULT_POLL_US), done);
      } else {
        this.process.deliver(done);
      }
    });
  }
}
