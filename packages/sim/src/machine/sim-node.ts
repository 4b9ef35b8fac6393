import type { NodeId, RangeSelection, SessionOperation, WatchRequest } from "@quorate/wire";
import type { SeededRandom } from "@quorate/wire/random";
import type { KvCommand } from "@quorate/node/internal/kv/commands/kv-command";
import type { KvResult, StoreRefusal } from "@quorate/node/internal/kv/commands/kv-result";
import type { KvStateMachine } from "@quorate/node/internal/kv/kv-state-machine";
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
  TransferOutcome,
} from "@quorate/node/internal/driver/driver-outcomes";
import { StorageError } from "@quorate/node/internal/storage/failures/storage-error";
import { checkStamp } from "../checkers/cluster-time.ts";
import { canRestore } from "../disk/forged-snapshot.ts";
import { requireInvariant } from "@quorate/node/internal/sim/checkers/invariant-violation";
import { SimWatch } from "../clients/sim-watch.ts";
import { SimDisk } from "@quorate/node/internal/sim/disk/sim-disk";
import { SimIdentity } from "../disk/sim-identity.ts";
import type { LifeHost, LifeOptions } from "./sim-life.ts";
import { SimLife } from "./sim-life.ts";
import type { Tear } from "../disk/sim-snapshot-store.ts";
import { SimSnapshotFiles } from "../disk/sim-snapshot-store.ts";
import type { SimWorld } from "./sim-world.ts";
import { SimWrites } from "./sim-writes.ts";

export interface SimNodeOptions extends LifeOptions {
  readonly random: SeededRandom;
  readonly onSyncStarted: (node: SimNode, durationUs: number) => void;
  /** A write or a sync failed: the process ends. */
  readonly onStorageFailed: (node: SimNode) => void;
}

/** The reply to a client's read. */
export type ReadAnswer =
  | { readonly kind: "value"; readonly value: Uint8Array | null; readonly appliedIndex: number }
  | { readonly kind: "failed"; readonly leaderId: NodeId | null };

/** One server: a persistent disk, and successive processes with the real driver and core. */
export class SimNode {
  readonly id: NodeId;
  readonly disk: SimDisk;
  readonly #world: SimWorld;
  readonly #writes = new WeakMap<SimLife, SimWrites>();
  readonly #options: SimNodeOptions;
  readonly #snapshotFiles: SimSnapshotFiles;
  readonly #identity: SimIdentity;
  #life: SimLife | null = null;
  #lives = 0;
  #isLost = false;
  #isRotten = false;

  /** The node is down until {@link SimNode.start}. */
  constructor(world: SimWorld, options: SimNodeOptions) {
    this.id = options.config.nodeId;
    this.#world = world;
    this.#options = options;
    this.#snapshotFiles = new SimSnapshotFiles();
    this.#identity = new SimIdentity(this.id);
    this.disk = new SimDisk(
      options.configuration,
      (before, disk) => {
        this.#checkSnapshotFile();
        world.checker.becameDurable(this.id, before, disk);
      },
      (index) => world.checker.ledger.chainHashAt(index),
    );
    world.checker.nodeAdded(this.id, this.disk);
  }

  /** What its directory stores besides the log. */
  get identity(): SimIdentity {
    return this.#identity;
  }

  get isRunning(): boolean {
    return this.#life !== null;
  }

  get isPaused(): boolean {
    return this.#life?.process.isPaused ?? false;
  }

  /** Its data is gone or untrustworthy, so it never starts again under this name. */
  get isLost(): boolean {
    return this.#isLost;
  }

  /** Whether it may be lost. Only its next start will show. */
  get isDoubtful(): boolean {
    return this.#isLost || this.#isRotten;
  }

  /** Whether it is paused with a membership change pending, which may need any server. */
  get isPausedOnChange(): boolean {
    return this.isPaused && (this.#life?.changesAsked ?? 0) > 0;
  }

  /** Whether it still has everything that it acknowledged, and so counts in an election. */
  get isSound(): boolean {
    return !this.#isLost && !this.#isRotten && this.disk.voteFloor === null;
  }

  /** Deletes the directory of this stopped node. Its peers would recognize a new one. */
  wipe(): void {
    assert(this.#life === null, `${this.id} is still running`);
    this.#world.trace.record("wipe", this.id, 0);
    if (this.#options.parts.admitsWiped === true) {
      this.disk.wipe(this.#options.configuration);
      this.#snapshotFiles.keepOnly(0, 0);
    } else {
      this.#lose();
    }
  }

  /** Corrupts one byte of the stopped node's snapshot. Returns whether it has a snapshot. */
  rotSnapshot(offsetOf: (sizeBytes: number) => number): boolean {
    const { lastIncludedIndex, lastIncludedTerm } = this.disk.snapshot;
    const isRotten = this.#snapshotFiles.rot(lastIncludedIndex, lastIncludedTerm, offsetOf);
    this.#isRotten ||= isRotten;
    return isRotten;
  }

  /** Like `rotSnapshot`, but the checksums remain valid. */
  forgeSnapshot(): boolean {
    const { lastIncludedIndex, lastIncludedTerm } = this.disk.snapshot;
    const isForged = this.#snapshotFiles.forge(lastIncludedIndex, lastIncludedTerm);
    this.#isRotten ||= isForged;
    return isForged;
  }

  /** Corrupts one byte of the stopped node's real database. Returns whether it has one. */
  rotDatabase(random: SeededRandom): boolean {
    const { directory } = this.#options;
    if (directory === null || this.#lives === 0) return false;
    this.#world.trace.record("rot", this.id, 0);
    directory.rot(random);
    this.#isRotten = true;
    return true;
  }

  /** The core's state, or null while the node is down. */
  view(): RaftView | null {
    return this.#life?.driver.view() ?? null;
  }

  /** What the state machine has applied, and its hash; null while the node is down. */
  appliedState(): { readonly lastApplied: number; readonly stateHash: string } | null {
    if (this.#life === null) return null;
    const { driver, machine } = this.#life;
    return { lastApplied: driver.lastApplied, stateHash: machine.stateHash() };
  }

  /** Starts a process from the disk's contents. */
  start(): void {
    if (this.#life !== null || this.#isLost) return;
    const { lastIncludedIndex, lastIncludedTerm } = this.disk.snapshot;
    if (!this.#hasSoundSnapshot()) {
      this.#world.trace.record("refused", this.id, "its snapshot is damaged");
      this.#lose();
      return;
    }
    this.#lives++;
    this.#world.trace.record("start", this.id, this.#lives);
    this.#snapshotFiles.keepOnly(lastIncludedIndex, lastIncludedTerm);
    this.#world.streams?.up(this.id);
    const life = this.#createUnlessRefused();
    if (life === null) return;
    this.#life = life;
    this.#isRotten = false;
    life.driver.restore(() => {
      this.#restored(lastIncludedIndex, life.machine);
      life.isReady = true;
      life.fabric.begin();
    });
  }

  /**
   * Kills the process and drops the page cache. Returns the number of batches lost.
   *
   * @param survivors How many unsynced batches had reached the disk.
   * @param hasPower With power, its connections close immediately. Otherwise they stay half open.
   * @param tear Decides what survives of a partly received snapshot.
   */
  crash(
    survivors: number,
    hasPower: boolean,
    tear?: (unsyncedBytes: number) => Tear | null,
  ): number {
    if (this.#life === null) return 0;
    const lost = this.disk.unsyncedBatches - survivors;
    this.#world.trace.record("crash", this.id, lost, `loses ${lost} unsynced batches`);
    this.#life.process.kill();
    this.#life.storage.cut(survivors);
    this.#world.network.attach(this.id, null);
    this.#world.streams?.down(this.id, hasPower);
    this.#world.checker.nodeCrashed(this.id);
    this.#life = null;
    const lostBatches = this.disk.crash(survivors);
    this.#snapshotFiles.crash(tear);
    return lostBatches;
  }

  /** `stopsClock`: the whole machine is suspended. */
  pause(stopsClock = false): void {
    this.#world.trace.record("pause", this.id, stopsClock ? 1 : 0);
    this.#life?.leases.paused();
    this.#life?.process.pause(stopsClock);
  }

  jumpClock(aheadMs: number): void {
    this.#world.trace.record("clock jump", this.id, aheadMs);
    this.#life?.process.jumpClock(aheadMs);
  }

  resume(): void {
    this.#world.trace.record("resume", this.id, 0);
    this.#life?.leases.resumed();
    this.#life?.process.resume();
  }

  /** Notifies the node that it lost its connection to `peer`. */
  peerDown(peer: NodeId, refused: boolean): void {
    this.#life?.fabric.peerDown(peer, refused);
  }

  /**
   * A client's write. Returns false if the node is not listening. After a crash, no reply comes.
   */
  propose(command: Uint8Array, answer: (outcome: ProposalOutcome<KvResult>) => void): boolean {
    const life = this.#listening;
    if (life === null) return false;
    life.process.deliver(() => {
      if (life.refusesWrites()) {
        answer({ kind: "notApplied", code: "overloaded", leaderId: null });
      } else {
        life.driver.propose(command, answer);
      }
    });
    return true;
  }

  /** A command that may belong to a session. The node stamps it with its cluster time. */
  proposeInSession(
    command: KvCommand,
    session: SessionOperation | null,
    answer: (outcome: ProposalOutcome<KvResult>) => void,
  ): boolean {
    const life = this.#listening;
    if (life === null) return false;
    life.process.deliver(() => this.#writesOf(life).propose(command, session, answer));
    return true;
  }

  #writesOf(life: SimLife): SimWrites {
    const writes =
      this.#writes.get(life) ??
      new SimWrites(life, (clusterTimeMs) => {
        checkStamp(this.id, clusterTimeMs, life.machine.clusterTimeMs);
        this.#world.leaseTimes.stamped(clusterTimeMs, life.driver.view().currentTerm);
      });
    this.#writes.set(life, writes);
    return writes;
  }

  /** An operator's membership change. Does nothing if the node is not listening. */
  changeMembers(
    target: ConfigurationTarget,
    options: ChangeOptions,
    answer: (outcome: ChangeOutcome) => void,
  ): void {
    const life = this.#listening;
    if (life === null) return;
    life.changesAsked++;
    life.process.deliver(() => {
      life.changesAsked--;
      this.#world.checker.changeAsked(this.id);
      life.driver.changeMembers(target, options, answer);
    });
  }

  /** Bytes applied since the snapshot: the only part of the log that a new snapshot could cover. */
  appliedBytesAboveSnapshot(): number {
    if (this.#life === null) return 0;
    const { snapshotIndex, lastApplied } = this.#life.driver.view();
    const above = this.disk.entries.filter(
      ({ index }) => index > snapshotIndex && index <= lastApplied,
    );
    return above.reduce((sum, { data }) => sum + data.length, 0);
  }

  /** Size of its newest snapshot; 0: it has none, or is down. */
  snapshotBytes(): number {
    return this.#life?.driver.snapshotStatus().bytes ?? 0;
  }

  /** A client's linearizable read; as {@link SimNode.propose}. */
  read(key: Uint8Array, answer: (answer: ReadAnswer) => void): boolean {
    return this.#whenFresh(({ machine }, outcome) => {
      if (outcome.kind === "failed") {
        answer({ kind: "failed", leaderId: outcome.leaderId });
        return;
      }
      const { appliedIndex } = outcome;
      answer({ kind: "value", value: machine.get(key)?.value ?? null, appliedIndex });
    });
  }

  /** A client's linearizable range read. `answer` is not called if it fails. */
  readRange(
    selection: RangeSelection,
    answer: (answer: SelectedPart | StoreRefusal, appliedIndex: number) => void,
  ): void {
    this.#whenFresh(({ machine }, outcome) => {
      if (outcome.kind === "ready") answer(machine.readRange(selection), outcome.appliedIndex);
    });
  }

  /** Opens a watch, as a connection would. Null if the node is not listening. */
  watch(request: WatchRequest, readUs: () => number): SimWatch | null {
    const life = this.#listening;
    const hub = life?.fabric.watches ?? null;
    if (life === null || hub === null) return null;
    const { machine, process } = life;
    const { scheduler } = this.#world;
    return new SimWatch({ hub, machine, process, scheduler }, request, readUs);
  }

  #whenFresh(done: (life: SimLife, outcome: ReadOutcome) => void): boolean {
    const life = this.#listening;
    if (life === null) return false;
    life.process.deliver(() => {
      const readIndex = life.driver.leaseRead();
      if (readIndex === null) {
        life.driver.readIndex((outcome) => done(life, outcome));
        return;
      }
      this.#world.coverage.add("leaseReads");
      done(life, { kind: "ready", readIndex, appliedIndex: life.driver.lastApplied });
    });
    return true;
  }

  /** Bytes stored so far of the snapshot that it is receiving. */
  receivedSnapshotBytes(): number {
    return this.#life?.driver.snapshotStatus().receiving?.bytes ?? 0;
  }

  /** Whether it is writing a snapshot. */
  get takesSnapshot(): boolean {
    return (this.#life?.driver.snapshotStatus().takingIndex ?? null) !== null;
  }

  transferLeadership(target: NodeId | null, answer: (outcome: TransferOutcome) => void): void {
    const life = this.#listening;
    life?.process.deliver(() => life.driver.transferLeadership(target, answer));
  }

  get #listening(): SimLife | null {
    return this.#life?.isReady === true ? this.#life : null;
  }

  /** Null if its directory is damaged beyond what a start can repair. */
  #createUnlessRefused(): SimLife | null {
    try {
      const random = this.#options.random.fork(`life ${this.#lives}`);
      return new SimLife(this.#hostOfLives(), this.#options, random);
    } catch (error) {
      const isRefused = error instanceof StorageError;
      if (!isRefused || this.#options.directory?.isRotten !== true) throw error;
      this.#world.trace.record("refused", this.id, "its directory is damaged");
      this.#world.streams?.down(this.id, true);
      this.#lose();
      return null;
    }
  }

  #hostOfLives(): LifeHost {
    const { id, disk } = this;
    return {
      id,
      world: this.#world,
      disk,
      snapshotFiles: this.#snapshotFiles,
      identity: this.#identity,
      isAlive: (process) => this.#life?.process === process,
      syncStarted: (durationUs) => this.#options.onSyncStarted(this, durationUs),
      storageFailed: (reason) => {
        this.#world.trace.record("disk failed", id, reason);
        this.#options.onStorageFailed(this);
      },
      restored: (index, machine) => this.#restored(index, machine),
    };
  }

  #lose(): void {
    this.#isLost = true;
    this.#world.checker.diskLost(this.id);
  }

  /** A start refuses a directory with a corrupt snapshot. */
  #hasSoundSnapshot(): boolean {
    const { lastIncludedIndex, lastIncludedTerm } = this.disk.snapshot;
    if (lastIncludedIndex === 0) return true;
    const forged = this.#snapshotFiles.forgedAt(lastIncludedIndex, lastIncludedTerm);
    if (forged === null) return this.#snapshotFiles.isSoundAt(lastIncludedIndex, lastIncludedTerm);
    const isSound = canRestore(forged);
    if (!isSound) this.#world.coverage.add("forgedSnapshotsRefused");
    return isSound;
  }

  #restored(index: number, machine: KvStateMachine): void {
    if (index === 0) return;
    const { checker } = this.#world;
    checker.restored(this.id, index, machine.stateHash());
    checker.history.store.seen(this.id, index, machine, true);
  }

  /** The log may depend on a snapshot only once the whole file is durable. */
  #checkSnapshotFile(): void {
    const { lastIncludedIndex, lastIncludedTerm } = this.disk.snapshot;
    requireInvariant(
      lastIncludedIndex === 0 ||
        this.#snapshotFiles.wholeAt(lastIncludedIndex, lastIncludedTerm) !== null,
      "Snapshot Durable",
      () => `the log of ${this.id} follows a snapshot at ${lastIncludedIndex} that is incomplete`,
    );
  }
}
