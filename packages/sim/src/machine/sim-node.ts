import type {
  NodeId,
  RangeSelection,
  SessionOperation,
  WatchRequest,
  NodeStatus,
  WaitingStatus,
} from "@quorate/wire";
import type { SeededRandom } from "@quorate/wire/random";
import type { KvCommand } from "@quorate/node/internal/kv/commands/kv-command";
import type { KvResult, StoreRefusal } from "@quorate/node/internal/kv/commands/kv-result";
import type { SelectedPart } from "@quorate/node/internal/kv/mvcc/range-reader";
import type {
  ChangeOptions,
  ConfigurationTarget,
  RaftView,
} from "@quorate/node/internal/raft/index";
import { assert } from "@quorate/node/internal/raft/index";
import type {
  ChangeOutcome,
  ProposalOutcome,
  ReadOutcome,
  SnapshotStatus,
  TransferOutcome,
} from "@quorate/node/internal/driver/driver-outcomes";
import { StorageError } from "@quorate/node/internal/storage/failures/storage-error";
import { requireInvariant } from "@quorate/node/internal/lab/model/checkers/invariant-violation";
import type { SimDisk } from "@quorate/node/internal/lab/model/disk/sim-disk";
import { SuspendAwareClock } from "@quorate/node/internal/server/suspend-aware-clock";
import { checkTimestamp } from "../checkers/cluster-time.ts";
import { canRestore } from "../disk/forged-snapshot.ts";
import { SimWatch } from "../clients/sim-watch.ts";
import { RunningMember } from "./running-member.ts";
import type { TornWrite } from "../disk/sim-snapshot-store.ts";
import type { SimWorld, BootContext, NodeSettings, ServingNode } from "./node-settings.ts";
import { SimProposer } from "./sim-proposer.ts";
import { incarnationOf } from "../disk/sim-identity.ts";
import type { MemberData } from "../disk/sim-volume.ts";
import { SimVolume } from "../disk/sim-volume.ts";
import { simAddress } from "../network/sim-fabric.ts";
import { AutoJoin } from "./auto-join.ts";
import { SimProcess } from "./sim-process.ts";

/** The reply to a client's read. */
export type ReadAnswer =
  | { readonly kind: "value"; readonly value: Uint8Array | null; readonly appliedIndex: number }
  | { readonly kind: "failed"; readonly leaderId: NodeId | null };

/**
 * A simulated machine. It has a storage volume, and runs the real node code in a new simulated
 * process after each start.
 */
export class SimNode {
  settings: NodeSettings;
  volume: SimVolume;
  /**
   * If true, the test expects that a leader's log may conflict with this node's committed entries,
   * and the node just stops when that happens. Otherwise such a conflict fails the simulation.
   */
  expectsLogDivergence = false;
  readonly #world: SimWorld;
  readonly #proposers = new WeakMap<RunningMember, SimProposer>();
  /**
   * The context of the current process, such as its clock and random source. Null while the node is
   * down.
   */
  #processContext: BootContext | null = null;
  #autoJoin: AutoJoin | null = null;
  /** Null while the node is down, or has no data and is waiting to join a cluster. */
  #runningMember: RunningMember | null = null;
  #startCount = 0;
  #isDataLost = false;
  #isCorrupted = false;

  /** The node is down until {@link SimNode.start}. Without `data`, its volume is blank. */
  constructor(world: SimWorld, settings: NodeSettings, data: MemberData | null = null) {
    this.#world = world;
    this.settings = settings;
    this.volume = new SimVolume(data, settings.autoJoin);
  }

  get id(): NodeId {
    return this.volume.member?.id ?? this.settings.name;
  }

  get host(): string {
    return this.settings.machine;
  }

  get address(): string {
    return this.settings.advertisedAddress ?? simAddress(this.host);
  }

  get data(): MemberData {
    const { member } = this.volume;
    requireInvariant(member !== null, "Liveness", () => `${this.host} has no data`);
    return member;
  }

  get disk(): SimDisk {
    return this.data.disk;
  }

  /** Null while the node is down. */
  get process(): SimProcess | null {
    return this.#processContext?.process ?? null;
  }

  /**
   * The server that accepts the node's connections. Null unless the node is running as a member,
   * and the simulated network (the `fabric`) carries byte streams instead of whole messages.
   */
  get servingNode(): ServingNode | null {
    return this.#runningMember?.networkedNode.servingNode ?? null;
  }

  get isRunning(): boolean {
    return this.#processContext !== null;
  }

  /** Whether the node has restored its state, and takes part in the cluster. */
  get isListening(): boolean {
    return this.#listeningMember !== null;
  }

  get isPaused(): boolean {
    return this.process?.isPaused ?? false;
  }

  get isLeader(): boolean {
    return this.#runningMember?.driver.live.role === "leader";
  }

  /** This process's latest log message about joining the cluster. */
  get lastJoinLog(): string {
    return this.#autoJoin?.lastJoinLog ?? "";
  }

  status(): NodeStatus | null {
    return this.servingNode?.assembly.status() ?? null;
  }

  /** The status of a running node that has no data and is waiting to join. Otherwise null. */
  waitingStatus(): WaitingStatus | null {
    return this.volume.member === null ? (this.#autoJoin?.waitingNode?.status ?? null) : null;
  }

  /**
   * Whether the node's data is gone or untrustworthy, so that it never starts again under this
   * name.
   */
  get isDataLost(): boolean {
    return this.#isDataLost;
  }

  /**
   * Whether the node's data is lost or corrupted. Corrupted data is not yet counted as lost,
   * because the node may repair it at its next start.
   */
  get isDataLostOrCorrupted(): boolean {
    return this.#isDataLost || this.#isCorrupted;
  }

  /**
   * Whether the node is paused with a membership change queued. While that is so, no server may be
   * wiped or damaged, because the new configuration may need that server for a quorum.
   */
  get isPausedWithPendingChange(): boolean {
    return this.isPaused && (this.#runningMember?.pendingMembershipChanges ?? 0) > 0;
  }

  /**
   * Whether the node still has every entry that it acknowledged, and so can be relied on to help
   * elect a leader. `voteFloor` is set while the log lacks entries that were lost to corruption.
   */
  get hasAllAckedEntries(): boolean {
    return !this.#isDataLost && !this.#isCorrupted && this.disk.voteFloor === null;
  }

  /**
   * Deletes this stopped node's data directory. The node never starts again, because its peers
   * would reject a member that returns with an empty directory. The exception is a test with
   * `admitsWiped`, a deliberate bug that lets such a member return.
   */
  wipe(): void {
    assert(this.#runningMember === null, `${this.id} is still running`);
    this.#world.trace.record("wipe", this.id, 0);
    if (this.#world.componentOverrides.admitsWiped === true) {
      this.disk.wipe(this.data.plan.configuration);
      this.data.snapshots.keepOnly(0, 0);
    } else {
      this.#markLost();
    }
  }

  /** Corrupts one byte of the node's snapshot. Returns whether it has a snapshot. */
  corruptSnapshot(pickOffset: (sizeBytes: number) => number): boolean {
    const { lastIncludedIndex, lastIncludedTerm } = this.disk.snapshot;
    const isCorrupted = this.data.snapshots.rot(lastIncludedIndex, lastIncludedTerm, pickOffset);
    this.#isCorrupted ||= isCorrupted;
    return isCorrupted;
  }

  /**
   * Forges the stopped node's snapshot: changes its contents but keeps its checksums valid, as a
   * bug or a deliberate edit would. Returns whether the node has a snapshot.
   */
  corruptSnapshotWithValidChecksums(): boolean {
    const { lastIncludedIndex, lastIncludedTerm } = this.disk.snapshot;
    const isForged = this.data.snapshots.forge(lastIncludedIndex, lastIncludedTerm);
    this.#isCorrupted ||= isForged;
    return isForged;
  }

  /** Corrupts one byte of the stopped node's SQLite database. Returns false if it has no database. */
  corruptDatabase(random: SeededRandom): boolean {
    const { sqliteDirectory } = this.settings;
    if (sqliteDirectory === null || this.#startCount === 0) return false;
    this.#world.trace.record("rot", this.id, 0);
    sqliteDirectory.corrupt(random);
    this.#isCorrupted = true;
    return true;
  }

  /** The core's state, or null while the node is down. */
  view(): RaftView | null {
    return this.#runningMember?.driver.view() ?? null;
  }

  /** What the state machine has applied, and its hash; null while the node is down. */
  appliedState(): { readonly lastApplied: number; readonly stateHash: string } | null {
    if (this.#runningMember === null) return null;
    const { driver, stateMachine } = this.#runningMember;
    return { lastApplied: driver.lastApplied, stateHash: stateMachine.stateHash() };
  }

  /** Starts a process. If the volume is blank, the node first waits to create or join a cluster. */
  start(): void {
    if (this.isRunning || this.#isDataLost || this.volume.isSuperseded) return;
    const { trace, streams, promiseLoop } = this.#world;
    if (this.volume.member !== null && !this.#hasValidSnapshot()) {
      trace.record("refused", this.host, "its snapshot is damaged");
      this.#markLost();
      return;
    }
    trace.record("start", this.host, ++this.#startCount);
    streams?.bringHostUp(this.host);
    const processContext = this.#createProcessContext();
    this.#processContext = processContext;
    if (this.settings.autoJoin === undefined) {
      this.#startMember(processContext);
      return;
    }
    const autoJoin = new AutoJoin(this, processContext);
    this.#autoJoin = autoJoin;
    const run = async (): Promise<void> => {
      await autoJoin.runUntilMember();
      if (processContext.isAlive()) this.#startMember(processContext);
    };
    processContext.process.after(0, () => void run().catch((error) => promiseLoop.fail(error)));
  }

  /**
   * Kills the process and drops the page cache. Returns the number of write batches lost.
   * @param hasPower If the machine still has power, its connections close immediately. Otherwise
   * they stay half open.
   * @param batchesToKeep How many unsynced batches had reached the disk. Default: a random number.
   * @param tearSnapshotWrite Decides what survives of a partly received snapshot.
   */
  crash(
    hasPower = true,
    batchesToKeep?: number,
    tearSnapshotWrite?: (unsyncedBytes: number) => TornWrite | null,
  ): number {
    const [processContext, running] = [this.#processContext, this.#runningMember];
    if (processContext === null) return 0;
    const unsynced = running?.data.disk.unsyncedBatches ?? 0;
    const survivingBatches = batchesToKeep ?? processContext.random.below(unsynced + 1);
    const lost = unsynced - survivingBatches;
    this.#world.trace.record("crash", this.host, lost, `loses ${lost} unsynced batches`);
    processContext.process.kill();
    this.#autoJoin?.waitingNode?.stop();
    running?.storage.cut(survivingBatches);
    this.#world.network?.attach(this.id, null);
    this.#world.streams?.takeHostDown(this.host, hasPower);
    [this.#processContext, this.#autoJoin, this.#runningMember] = [null, null, null];
    if (running === null) return 0;
    const { id, checker, disk, snapshots } = running.data;
    checker.nodeCrashed(id);
    const lostBatches = disk.crash(survivingBatches);
    snapshots.crash(tearSnapshotWrite);
    return lostBatches;
  }

  /** Kills the process and swaps the disk, by default for a blank one. Returns the previous disk. */
  swapDisk(volume: SimVolume = new SimVolume(null, this.settings.autoJoin)): SimVolume {
    this.crash();
    this.#world.trace.record("swap disk", this.host, volume.member?.id ?? "blank");
    const previous = this.volume;
    this.volume = volume;
    volume.isMountedOver = false;
    return previous;
  }

  /**
   * Mounts `volume` over the data directory. A node that is waiting to join keeps running.
   * Otherwise the host reboots.
   */
  mount(volume: SimVolume): void {
    if (this.waitingStatus() === null) {
      this.swapDisk(volume);
      this.start();
      return;
    }
    this.#world.trace.record("mount", this.host, volume.member?.id ?? "blank");
    [this.volume.isMountedOver, volume.isMountedOver] = [true, false];
    this.volume = volume;
  }

  /** Blocks every fsync for `durationMs`. The node still replies, but persists nothing. */
  stallDisk(durationMs: number): void {
    this.#world.trace.record("disk stall", this.host, durationMs);
    this.data.disk.trouble.stalledUntilUs = this.#world.scheduler.nowUs + durationMs * 1000;
  }

  /**
   * Pauses the process. With `stopsClock`, the whole machine is suspended, so its monotonic clock
   * stops too.
   */
  pause(stopsClock = false): void {
    this.#world.trace.record("pause", this.id, stopsClock ? 1 : 0);
    this.process?.pause(stopsClock);
  }

  jumpClock(aheadMs: number): void {
    this.#world.trace.record("clock jump", this.id, aheadMs);
    this.process?.jumpClock(aheadMs);
  }

  resume(): void {
    this.#world.trace.record("resume", this.id, 0);
    this.process?.resume();
  }

  /** Notifies the node that it lost its connection to `peer`. */
  peerDown(peer: NodeId, refused: boolean): void {
    this.#runningMember?.networkedNode.peerDown(peer, refused);
  }

  /**
   * Submits a client's write. Returns false if the node is not listening. If the node crashes
   * first, the callback is never called.
   */
  propose(command: Uint8Array, answer: (outcome: ProposalOutcome<KvResult>) => void): boolean {
    const running = this.#listeningMember;
    if (running === null) return false;
    running.process.deliver(() => {
      if (running.refusesWrites()) {
        answer({ kind: "notApplied", code: "overloaded", leaderId: null });
      } else {
        running.driver.propose(command, answer);
      }
    });
    return true;
  }

  /**
   * Proposes a command that may belong to a client session. The node timestamps the command with
   * the current cluster time.
   */
  proposeInSession(
    command: KvCommand,
    session: SessionOperation | null,
    answer: (outcome: ProposalOutcome<KvResult>) => void,
  ): boolean {
    const running = this.#listeningMember;
    if (running === null) return false;
    running.process.deliver(() =>
      this.#getOrCreateProposer(running).propose(command, session, answer),
    );
    return true;
  }

  #getOrCreateProposer(running: RunningMember): SimProposer {
    const proposer =
      this.#proposers.get(running) ??
      new SimProposer(running, (clusterTimeMs) => {
        checkTimestamp(this.id, clusterTimeMs, running.stateMachine.clusterTimeMs);
        this.#world.leaseTimeChecker?.recordTimestamp(
          clusterTimeMs,
          running.driver.view().currentTerm,
        );
      });
    this.#proposers.set(running, proposer);
    return proposer;
  }

  /** An operator's membership change. Does nothing if the node is not listening. */
  changeMembers(
    target: ConfigurationTarget,
    options: ChangeOptions,
    answer: (outcome: ChangeOutcome) => void,
  ): void {
    const running = this.#listeningMember;
    if (running === null) return;
    running.pendingMembershipChanges++;
    running.process.deliver(() => {
      running.pendingMembershipChanges--;
      running.data.checker.memberChangeRequested(this.id);
      running.driver.changeMembers(target, options, answer);
    });
  }

  /**
   * The total size of the entries applied since the last snapshot. A new snapshot could replace
   * only those entries.
   */
  appliedBytesSinceSnapshot(): number {
    if (this.#runningMember === null) return 0;
    const { snapshotIndex, lastApplied } = this.#runningMember.driver.view();
    const entriesSinceSnapshot = this.disk.entries.filter(
      ({ index }) => index > snapshotIndex && index <= lastApplied,
    );
    return entriesSinceSnapshot.reduce((sum, { data }) => sum + data.length, 0);
  }

  /** Size of the node's newest snapshot, or 0 if it has none or is down. */
  snapshotBytes(): number {
    return this.#runningMember?.driver.snapshotStatus().bytes ?? 0;
  }

  /**
   * Submits a client's linearizable read. Returns false if the node is not listening. If the node
   * crashes first, the callback is never called.
   */
  read(key: Uint8Array, answer: (answer: ReadAnswer) => void): boolean {
    return this.#afterReadBarrier(({ stateMachine }, outcome) => {
      if (outcome.kind === "failed") {
        answer({ kind: "failed", leaderId: outcome.leaderId });
        return;
      }
      const { appliedIndex } = outcome;
      answer({ kind: "value", value: stateMachine.get(key)?.value ?? null, appliedIndex });
    });
  }

  /** A client's linearizable range read. `answer` is not called if it fails. */
  readRange(
    selection: RangeSelection,
    answer: (answer: SelectedPart | StoreRefusal, appliedIndex: number) => void,
  ): void {
    this.#afterReadBarrier(({ stateMachine }, outcome) => {
      if (outcome.kind === "ready") answer(stateMachine.readRange(selection), outcome.appliedIndex);
    });
  }

  /**
   * Opens a watch directly on the node, without a client connection. Null if the node is not
   * listening.
   */
  watch(request: WatchRequest, readDelayUs: () => number): SimWatch | null {
    const running = this.#listeningMember;
    const hub = running?.networkedNode.watches ?? null;
    if (running === null || hub === null) return null;
    const { stateMachine, process } = running;
    const { scheduler } = this.#world;
    return new SimWatch({ hub, machine: stateMachine, process, scheduler }, request, readDelayUs);
  }

  #afterReadBarrier(done: (running: RunningMember, outcome: ReadOutcome) => void): boolean {
    const running = this.#listeningMember;
    if (running === null) return false;
    running.process.deliver(() => running.driver.readIndex((outcome) => done(running, outcome)));
    return true;
  }

  receivingSnapshot(): SnapshotStatus["receiving"] {
    return this.#runningMember?.driver.snapshotStatus().receiving ?? null;
  }

  /** Whether the node is writing a snapshot. */
  get isTakingSnapshot(): boolean {
    return (this.#runningMember?.driver.snapshotStatus().takingIndex ?? null) !== null;
  }

  transferLeadership(target: NodeId | null, answer: (outcome: TransferOutcome) => void): void {
    const running = this.#listeningMember;
    running?.process.deliver(() => running.driver.transferLeadership(target, answer));
  }

  forceElectionTimeout(): void {
    const running = this.#listeningMember;
    running?.process.deliver(() => {
      if (running.driver.expireTimer() === "expired") this.#world.coverage.add("earlyTimeouts");
    });
  }

  get #listeningMember(): RunningMember | null {
    return this.#runningMember?.isReady === true ? this.#runningMember : null;
  }

  #createProcessContext(): BootContext {
    const [world, settings] = [this.#world, this.settings];
    const { instanceId = this.host, clockRate, loopIterationMeanUs } = settings;
    const random = world.random.fork(`node ${instanceId}`).fork(`life ${this.#startCount}`);
    const turnRandom = random.fork("turns");
    const eventLoopTurnUs = (): number => turnRandom.exponential(loopIterationMeanUs());
    const process = new SimProcess(
      world.scheduler,
      clockRate,
      () => this.#runningMember?.checkAfterTurn(),
      eventLoopTurnUs,
    );
    const clock =
      world.componentOverrides.createClock?.(process) ??
      new SuspendAwareClock(process, () => process.uptimeMs());
    const bootId = `${incarnationOf(instanceId)}-${this.#startCount}`;
    const isAlive = (): boolean => this.process === process;
    return { world, settings, bootId, process, clock, random, isAlive, exit: () => this.crash() };
  }

  /** Runs the member, unless its data directory is too damaged to be repaired at startup. */
  #startMember(processContext: BootContext): void {
    try {
      this.#runningMember = new RunningMember(
        processContext,
        this.data,
        this.#autoJoin?.createHooks(this.data),
      );
    } catch (error) {
      this.#processContext = null;
      const isRefused = error instanceof StorageError;
      if (!isRefused || this.settings.sqliteDirectory?.isCorrupted !== true) throw error;
      this.#world.trace.record("refused", this.host, "its directory is damaged");
      this.#world.streams?.takeHostDown(this.host, true);
      this.#markLost();
      return;
    }
    this.#isCorrupted = false;
    this.#runningMember.restoreAndListen();
  }

  #markLost(): void {
    this.#isDataLost = true;
    this.data.checker.diskLost(this.id);
  }

  /** Simulates the startup check that rejects a data directory with a corrupt snapshot. */
  #hasValidSnapshot(): boolean {
    const { lastIncludedIndex, lastIncludedTerm } = this.disk.snapshot;
    if (lastIncludedIndex === 0) return true;
    const forged = this.data.snapshots.forgedAt(lastIncludedIndex, lastIncludedTerm);
    if (forged === null) return this.data.snapshots.isSoundAt(lastIncludedIndex, lastIncludedTerm);
    const isValid = canRestore(forged);
    if (!isValid) this.#world.coverage.add("forgedSnapshotsRefused");
    return isValid;
  }
}
