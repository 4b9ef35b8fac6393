import type { SeededRandom } from "@quorate/wire/random";
import { InvariantViolation } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import type { KvResult } from "@quorate/node/internal/kv/commands/kv-result";
import { KvStateMachine } from "@quorate/node/internal/kv/kv-state-machine";
import { RaftCore } from "@quorate/node/internal/raft/index";
import type { DriverObserver } from "@quorate/node/internal/driver/driver-outcomes";
import type { CreateCore, RaftDriver } from "@quorate/node/internal/driver/raft-driver";
import { FAULT_POLL_US } from "@quorate/node/internal/lab/model/disk/disk-trouble";
import { FullDiskChecker } from "../checkers/full-disk.ts";
import type { NodeFabric, NodeComponents, AutoJoinHooks } from "../network/sim-fabric.ts";
import { messageFabric, streamFabric } from "../network/sim-fabric.ts";
import type { SimProcess } from "./sim-process.ts";
import { matchesSnapshotId, SimSnapshotStore } from "../disk/sim-snapshot-store.ts";
import type { CrashableStorage, SimStorageContext } from "../disk/sim-storage.ts";
import { DISK_FULL_RETRY_MS, SimStorage } from "../disk/sim-storage.ts";
import { SqliteSimStorage } from "../disk/sqlite-sim-storage.ts";
import type { BootContext } from "./node-settings.ts";
import type { MemberData } from "../disk/sim-volume.ts";
import { forkInvariantChecker } from "../disk/sim-volume.ts";

const REPAIR_CHECK_MS = 50;

/**
 * One run of a simulated cluster member, from its start until it crashes. The member runs the real
 * Raft driver, Raft core and store, and the cluster's invariant checker observes them.
 */
export class RunningMember {
  readonly process: SimProcess;
  readonly data: MemberData;
  readonly storage: CrashableStorage;
  readonly driver: RaftDriver<KvResult>;
  readonly stateMachine: KvStateMachine;
  /** The Raft driver together with the simulated transport through which peers and clients reach it. */
  readonly networkedNode: NodeFabric;
  /** Whether the member has restored its state and is listening. */
  isReady = false;
  /** Membership changes that were requested but not yet processed. */
  pendingMembershipChanges = 0;
  readonly #bootContext: BootContext;
  readonly #fullDiskChecker: FullDiskChecker;
  #core: RaftCore | null = null;

  /** Starts from the disk's contents. Throws `StorageError` if they are damaged. */
  constructor(boot: BootContext, data: MemberData, autoJoinHooks?: AutoJoinHooks) {
    const { world, settings, process, random } = boot;
    this.#bootContext = boot;
    this.data = data;
    this.process = process;
    this.#fullDiskChecker = new FullDiskChecker(data.id);
    if (data.sharesOriginalChecker) forkInvariantChecker([data]);
    const { lastIncludedIndex, lastIncludedTerm } = data.disk.snapshot;
    data.snapshots.keepOnly(lastIncludedIndex, lastIncludedTerm);
    this.storage = this.#createStorage(random.fork("disk"));
    data.identity.recordBoot(this.storage.bootNumber);
    const created = settings.createApplication?.(boot);
    const loaded =
      created === undefined || "application" in created ? created : { application: created };
    this.stateMachine =
      world.componentOverrides.createStateMachine?.() ?? new KvStateMachine(loaded?.application);
    const components = { ...this.#createComponents(), handlerProcesses: loaded?.handlerProcesses };
    this.networkedNode =
      world.streams === null ? messageFabric(components) : streamFabric(components, autoJoinHooks);
    this.driver = this.networkedNode.driver;
  }

  /** Restores the state, and then listens. */
  restoreAndListen(): void {
    const { lastIncludedIndex } = this.data.disk.snapshot;
    const { networkedNode, stateMachine } = this;
    this.driver.restore(() => {
      this.#checkRestored(lastIncludedIndex);
      this.isReady = true;
      networkedNode.begin();
      if (networkedNode.servingNode !== null) {
        this.#bootContext.settings.onServing?.(networkedNode.servingNode, stateMachine);
      }
    });
  }

  /**
   * Whether this node is a leader with a full disk. The real server's request router refuses writes
   * in that case, and this method applies the same rule.
   */
  refusesWrites(): boolean {
    if (this.storage.state() === "ok" || this.driver.view().role !== "leader") return false;
    this.#bootContext.world.coverage.add("writesRefusedByFullDisks");
    return true;
  }

  /** Runs the checkers, after each turn of the process's event loop. */
  checkAfterTurn(): void {
    const { id, disk, checker } = this.data;
    checker.eventLoopTurnEnded(id);
    // Check that a leader with a full disk rejects writes. The server's request router does the
    // rejecting, so skip the check if the node runs no server. That is the case when the simulated
    // network passes whole messages instead of byte streams.
    if (this.#core === null || this.networkedNode.servingNode === null) return;
    this.#fullDiskChecker.checkAfterTurn(disk.trouble.isFull, this.#core);
  }

  #createStorage(random: SeededRandom): CrashableStorage {
    const { world, settings } = this.#bootContext;
    const { sqliteDirectory, diskSpeed } = settings;
    const createDefaultStorage = (context: SimStorageContext): CrashableStorage =>
      sqliteDirectory === null
        ? new SimStorage(context)
        : new SqliteSimStorage(context, sqliteDirectory);
    return (world.componentOverrides.createStorage ?? createDefaultStorage)({
      disk: this.data.disk,
      process: this.process,
      scheduler: world.scheduler,
      random,
      speed: diskSpeed,
      coverage: world.coverage,
      lastApplied: () => this.driver.lastApplied,
      onSyncStarted: (durationUs) => settings.onSyncStarted?.(durationUs),
      onFailure: (reason) => this.#storageFailed(reason),
    });
  }

  #storageFailed(reason: string): void {
    const { world, settings, exit } = this.#bootContext;
    world.trace.record("disk failed", settings.machine, reason);
    (settings.onStorageFailed ?? exit)();
  }

  #createComponents(): NodeComponents {
    const { id, disk, identity } = this.data;
    const { settings, random } = this.#bootContext;
    const { raft, diskSpeed, createObserver } = settings;
    const { stateMachine, storage } = this;
    const checkingObserver = this.#createObserver();
    const snapshots = this.#createSnapshots(random.fork("snapshots"));
    return {
      ...this.#bootContext,
      config: { ...raft, nodeId: id },
      stateMachine,
      data: this.data,
      directory: {
        storage,
        snapshots,
        whenSnapshotLost: (onChange) => this.#monitorSnapshot(snapshots, onChange),
        identity,
        isFull: () => disk.trouble.isFull,
        afterSync: (done) => {
          this.#simulateFileWrite(1 + random.exponential(diskSpeed().syncMeanUs), done);
        },
      },
      observers:
        createObserver === undefined
          ? [checkingObserver]
          : [checkingObserver, createObserver(stateMachine)],
      createCore: this.#createCore,
    };
  }

  readonly #createCore: CreateCore = (...args) => {
    const { id, checker } = this.data;
    const { componentOverrides } = this.#bootContext.world;
    const core = (componentOverrides.createCore ?? ((...coreArgs) => new RaftCore(...coreArgs)))(
      ...args,
    );
    this.#core = core;
    checker.nodeStarted(id, core);
    // Tests substitute a deliberately broken Raft core to prove that the checkers catch its bug.
    // The checks of each Raft step would catch the bug first, leaving the other checkers untested.
    // So skip the step checks for such a core, unless the test asks for them with `judgesSteps`.
    const shouldCheckSteps =
      componentOverrides.createCore === undefined || componentOverrides.judgesSteps === true;
    if (shouldCheckSteps) checker.startCheckingSteps(core, args[0]);
    return core;
  };

  #createObserver(): DriverObserver<KvResult> {
    const { coverage, trace, streams, staleAgeChecker } = this.#bootContext.world;
    const { raft, tickIntervalMs } = this.#bootContext.settings;
    const { data, stateMachine } = this;
    const { id } = data;
    return {
      onMessageSent: (to, message) => {
        data.checker.messageSent(id, to, message);
        if (streams !== null) trace.record("send", id, to, message);
        staleAgeChecker?.messageSent(id, to, message);
      },
      onMessageReceived: (from, message) =>
        staleAgeChecker?.messageReceived(from, id, message, raft.electionTicks * tickIntervalMs),
      onApplied: (entry, result) => {
        const { checker } = data;
        checker.entryApplied(id, entry, result, stateMachine.stateHash());
        if (checker.checksStore) checker.history.store.checkStore(id, entry.index, stateMachine);
      },
      onSnapshotTaken: ({ lastIncludedIndex }) => {
        coverage.add("snapshotsTaken");
        trace.record("snapshot", id, lastIncludedIndex);
      },
      onEntryUnreadable: () => coverage.add("logReadsFailed"),
      onSnapshotDamaged: () => coverage.add("snapshotsDamaged"),
      onSnapshotRejected: (_name, failure) => {
        throw new InvariantViolation("Snapshot Equals Replay", `${id} keeps its log: ${failure}`);
      },
      onSnapshotInstalled: ({ lastIncludedIndex }) => {
        coverage.add("snapshotsInstalled");
        coverage.add("watchesOverSnapshots", this.networkedNode.watches?.watcherCount ?? 0);
        trace.record("install", id, lastIncludedIndex);
        this.#checkRestored(lastIncludedIndex);
      },
    };
  }

  #checkRestored(index: number): void {
    if (index === 0) return;
    const { id, checker } = this.data;
    checker.snapshotRestored(id, index, this.stateMachine.stateHash());
    if (checker.checksStore) checker.history.store.checkStore(id, index, this.stateMachine, true);
  }

  /** Stands for `SnapshotMonitor`. */
  #monitorSnapshot(snapshots: SimSnapshotStore, onChange: (loss: string | null) => void): void {
    const awaitRepair = (): void => {
      if (snapshots.isLost) this.process.after(REPAIR_CHECK_MS, awaitRepair);
      else onChange(null);
    };
    snapshots.onLost = () => {
      onChange("its snapshot was overwritten");
      awaitRepair();
    };
  }

  #createSnapshots(random: SeededRandom): SimSnapshotStore {
    const { world, settings } = this.#bootContext;
    const { diskSpeed, snapshots } = settings;
    const create =
      world.componentOverrides.createSnapshots ??
      ((options): SimSnapshotStore => new SimSnapshotStore(options));
    return create({
      files: this.data.snapshots,
      current: () => this.data.disk.snapshot,
      later: (done) =>
        this.#simulateFileWrite(1 + random.exponential(diskSpeed().syncMeanUs), done),
      readLater: (done) => {
        world.scheduler.schedule(1 + random.exponential(diskSpeed().syncMeanUs), () => {
          this.process.deliver(done);
        });
      },
      onResumed: () => world.coverage.add("snapshotResumes"),
      isSound: (bytes, name) =>
        matchesSnapshotId(name, bytes) && !random.chance(snapshots.corruptionChance),
    });
  }

  /**
   * Simulates a write to a file other than the log, and calls `done` when it completes. That takes
   * `delayUs`, or longer while the disk is full or stalled. On a read-only disk, the node's storage
   * fails instead.
   */
  #simulateFileWrite(delayUs: number, done: () => void): void {
    const { world, isAlive } = this.#bootContext;
    world.scheduler.schedule(delayUs, () => {
      if (!isAlive()) return;
      const { trouble } = this.data.disk;
      const stallUs = trouble.stalledUntilUs - world.scheduler.nowUs;
      if (trouble.isReadOnly) {
        this.process.deliver(() => this.#storageFailed("a snapshot file cannot be written"));
      } else if (trouble.isFull) {
        this.#simulateFileWrite(DISK_FULL_RETRY_MS * 1000, done);
      } else if (stallUs > 0) {
        this.#simulateFileWrite(Math.min(stallUs, FAULT_POLL_US), done);
      } else {
        this.process.deliver(done);
      }
    });
  }
}
