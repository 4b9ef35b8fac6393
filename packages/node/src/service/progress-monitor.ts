import type { LogEntry, LogIndex, NodeId, RaftMessage } from "@quorate/wire";
import { pacedMs, SequenceMap } from "@quorate/wire";
import type { DriverObserver, ReadOutcome } from "../driver/driver-outcomes.ts";
import type { Handshakes } from "../membership/handshakes.ts";
import type { Participation } from "../membership/participation.ts";
import type { Replica } from "../membership/replica.ts";
import type { RaftView } from "../raft/index.ts";
import { SNAPSHOT_CONNECTION_CAPABILITY } from "../transport/inbound.ts";
import type { Disk } from "./disk/disk.ts";

/**
 * A member counts as stuck if it takes longer than this to apply a committed entry. The limit is
 * raised to five election timeouts if that is longer.
 */
const STUCK_AFTER_MIN_MS = 3000;
const STUCK_AFTER_ELECTION_TIMEOUTS = 5;

interface Dependencies extends Replica {
  readonly disk: Disk;
  readonly handshakes: Handshakes;
  readonly participation: Participation;
}

type FailedRead = Extract<ReadOutcome, { kind: "failed" }>;

/**
 * Detects that this member is stuck, which means that an entry committed some seconds ago is still
 * not applied. On a stuck member, reads would hang and watches would deliver nothing. The member
 * therefore sends clients to other nodes until it has caught up. The check runs after each step,
 * which is one iteration of the loop that drives Raft.
 *
 * Merely having no leader does not count as stuck, because the other members may have no leader
 * either.
 */
export class ProgressMonitor implements DriverObserver {
  readonly #node: Dependencies;
  readonly #stuckAfterMs: number;
  readonly #listeners = new Set<() => void>();
  readonly #pendingReads = new SequenceMap<(outcome: ReadOutcome) => void>();
  #nextReadId = 0;
  #leaderCommit: LogIndex = 0;
  /**
   * The index that this member must apply to show progress: the leader's commit index when
   * `#waitedMs` started counting.
   */
  #awaitedIndex: LogIndex = 0;
  #isStuck = false;
  /** How long this member has been waiting to apply `#awaitedIndex`. */
  #waitedMs = 0;
  /**
   * The time up to which `#waitedMs` has been counted, usually that of the previous step. Null
   * while no wait is being timed.
   */
  #lastStepMs: number | null = null;
  #lastFragmentMs = 0;

  constructor(node: Dependencies) {
    this.#node = node;
    this.#stuckAfterMs = Math.max(
      pacedMs(STUCK_AFTER_MIN_MS, node.config.slow),
      STUCK_AFTER_ELECTION_TIMEOUTS * node.identity.electionTimeoutMs,
    );
  }

  get isStuck(): boolean {
    return this.#isStuck;
  }

  /**
   * The error for reads while the member is stuck, or null. The code is `noLeader`, because all
   * client versions react to that code by trying another node.
   */
  readRefusal(): FailedRead | null {
    if (!this.isStuck) return null;
    const { identity, driver } = this.#node;
    const message = `${identity.nodeId} is not keeping up with the cluster; use another node`;
    return { kind: "failed", code: "noLeader", leaderId: driver.view().leaderId, message };
  }

  /** Calls `listener` soon after {@link isStuck} has changed. */
  addListener(listener: () => void): void {
    this.#listeners.add(listener);
  }

  removeListener(listener: () => void): void {
    this.#listeners.delete(listener);
  }

  /**
   * Requests a Raft read index for a linearizable read. Fails if the member is stuck, or gets stuck
   * while the read waits.
   */
  readIndex(done: (outcome: ReadOutcome) => void, isForClient = false): void {
    const refusal = this.readRefusal();
    if (refusal !== null) return done(refusal);
    const id = this.#nextReadId++;
    const finish = (outcome: ReadOutcome): void => {
      if (this.#pendingReads.delete(id)) done(outcome);
    };
    this.#pendingReads.set(id, finish);
    this.#node.driver.readIndex(finish, isForClient);
  }

  onMessageReceived(_from: NodeId, message: RaftMessage): void {
    if (message.type === "AppendEntries" && message.term >= this.#node.driver.live.currentTerm) {
      this.#leaderCommit = message.leaderCommit;
    }
  }

  onApplied({ index }: LogEntry): void {
    if (index >= this.#awaitedIndex) this.#markProgress();
  }

  /**
   * Called after part of a large entry was applied. Leaves the time spent on that part out of
   * `#waitedMs`: a large entry is slow on every member, so that time is no sign of being stuck. The
   * time waited earlier still counts.
   */
  onAppliedPart(): void {
    if (this.#lastStepMs !== null) this.#lastStepMs = this.#node.clock.nowMs();
  }

  onSnapshotInstalled(): void {
    this.#markProgress();
  }

  onStep(_before: RaftView, view: RaftView): void {
    if (!this.#isBehind(view)) return this.#markProgress();
    if (!this.#isStuck && this.#isEntryArriving(view)) return this.#markProgress();
    const { clock, identity, log } = this.#node;
    const nowMs = clock.nowMs();
    if (this.#lastStepMs === null) this.#awaitedIndex = this.#leaderCommit;
    // Cap the time counted per step. A long gap between steps may only mean that this process was
    // paused, and the missing entries may already be waiting in a socket.
    this.#waitedMs += Math.min(nowMs - (this.#lastStepMs ?? nowMs), 2 * identity.electionTimeoutMs);
    this.#lastStepMs = nowMs;
    if (this.#waitedMs < this.#stuckAfterMs) return;
    this.#restartWait();
    if (this.#isStuck) return;
    this.#isStuck = true;
    log.warn("is not keeping up with the cluster, and refuses linearizable reads and watches");
    clock.soon(() => this.#onStuckStateChanged());
  }

  #isBehind({ role, leaderId }: RaftView): boolean {
    const { driver, disk, handshakes, participation } = this.#node;
    if (role === "leader") return false;
    if (driver.lastApplied < this.#leaderCommit) return true;
    // A member will never learn of another commit if it has lost its files, was removed or is
    // banned by its peers. Such a member counts as behind once it has no leader.
    const isOutOfCluster =
      disk.lostFileDescription !== null || handshakes.isRemoved || participation.exclusion !== null;
    return isOutOfCluster && leaderId === null;
  }

  /**
   * Whether another fragment of a large entry has arrived from the leader. That counts as progress,
   * because on a slow link one entry can take longer than `#stuckAfterMs` to arrive.
   */
  #isEntryArriving({ leaderId, lastLogIndex }: RaftView): boolean {
    const { driver, transport } = this.#node;
    if (leaderId === null || driver.lastApplied < lastLogIndex) return false;
    const link = transport
      .inboundOf(leaderId)
      .find(
        ({ remoteHello }) => !remoteHello.capabilities.includes(SNAPSHOT_CONNECTION_CAPABILITY),
      );
    const atMs = link?.bulkProgress.atMs ?? 0;
    if (atMs <= this.#lastFragmentMs) return false;
    this.#lastFragmentMs = atMs;
    return true;
  }

  #markProgress(): void {
    if (this.isStuck) {
      this.#node.log.info("serves linearizable reads and watches again");
      this.#node.clock.soon(() => this.#onStuckStateChanged());
    }
    this.#isStuck = false;
    this.#restartWait();
  }

  #restartWait(): void {
    this.#waitedMs = 0;
    this.#lastStepMs = null;
  }

  #onStuckStateChanged(): void {
    const refusal = this.readRefusal();
    if (refusal !== null) for (const finish of this.#pendingReads.values()) finish(refusal);
    for (const listener of this.#listeners) listener();
  }
}
