import type { LogIndex, NodeId } from "@quorate/wire";
import { assert } from "./assert.ts";

interface InFlightMessage {
  readonly lastIndex: LogIndex;
  readonly bytes: number;
}

/**
 * Tracks a learner that must catch up before it becomes a voter. Each catch-up round replicates the
 * entries that the leader had when the round began (Ongaro's Raft dissertation, "Diss.", §4.2.1).
 */
interface CatchUp {
  /** The round ends when the follower has this entry. */
  readonly targetIndex: LogIndex;
  readonly rounds: number;
  elapsedTicks: number;
}

/** A {@link Progress} as JSON-serializable data. */
export interface SerializedProgress {
  /**
   * The public fields of `Progress`. At run time the object holds all of them, although the type
   * names only some.
   */
  readonly plain: Pick<Progress, "id" | "nextIndex" | "ackedRound">;
  readonly inFlight: readonly InFlightMessage[];
}

/**
 * What a leader knows about one follower (Raft Figure 2, volatile state on leaders).
 * - `probe`: the match point is unknown, and is searched for with one AppendEntries at a time.
 * - `replicate`: the logs match, and AppendEntries are pipelined within a window (Diss. §10.2.2).
 * - `snapshot`: the follower needs compacted entries, and is being sent a snapshot (Raft §7).
 */
export class Progress {
  readonly id: NodeId;
  /**
   * The highest index up to which the follower's durable log is known to match the leader's. Within
   * a term it decreases only if the follower loses its log.
   */
  matchIndex: LogIndex = 0;
  /** Next index to send. Invariant: matchIndex < nextIndex. */
  nextIndex: LogIndex;
  state: "probe" | "replicate" | "snapshot" = "probe";
  /**
   * In the `probe` state: whether an AppendEntries with entries is in flight. No more entries are
   * sent until the follower replies to that message or to a heartbeat.
   */
  probeSent = false;
  /** Ticks since the follower last replied, or since replication to it began. */
  silentTicks = 0;
  /** Whether the follower has ever replied to this leader. */
  hasAnswered = false;
  /**
   * Non-null while the leader suspects that the follower has lost its log, because the follower
   * rejected entries that it had acknowledged. That rejection may just be a delayed reply. To find
   * out, the leader starts a new heartbeat round (see {@link ackedRound}) and stores the round's
   * number here. A rejection in that round or a later one proves the loss.
   */
  doubtedFromRound: number | null = null;
  /**
   * The highest heartbeat round that the follower has acknowledged. The leader numbers its rounds
   * of heartbeats, and replies echo the number. A round that a quorum acknowledges confirms
   * leadership for reads (Diss. §6.4).
   */
  ackedRound = 0;
  /**
   * The highest round sent in a heartbeat. Messages with entries do not count, because their
   * replies wait for the follower's disk.
   */
  sentRound = 0;
  /**
   * Whether the follower was in the quorum that confirmed leadership for the latest reads. The
   * leader prefers these fast followers when it confirms the next reads. Reset on every tick.
   */
  confirmedLastReads = false;
  /** Highest `leaderCommit` sent. */
  sentCommit: LogIndex = 0;
  catchUp: CatchUp = { targetIndex: 0, rounds: 0, elapsedTicks: 0 };
  /** Number of leadership transfers to this follower that timed out. */
  vainTransfers = 0;
  /** Ticks since the follower was removed from the configuration; null while it is a member. */
  departedTicks: number | null = null;
  #inFlight: InFlightMessage[] = [];
  #inFlightBytes = 0;

  constructor(id: NodeId, nextIndex: LogIndex) {
    this.id = id;
    this.nextIndex = nextIndex;
  }

  static from({ plain, inFlight }: SerializedProgress): Progress {
    const progress = Object.assign(new Progress(plain.id, plain.nextIndex), plain);
    progress.#inFlight = [...inFlight];
    progress.#inFlightBytes = inFlight.reduce((sum, { bytes }) => sum + bytes, 0);
    return progress;
  }

  image(): SerializedProgress {
    return { plain: this, inFlight: this.#inFlight };
  }

  get inFlightMessages(): number {
    return this.#inFlight.length;
  }

  get inFlightBytes(): number {
    return this.#inFlightBytes;
  }

  /** The follower has replied. */
  heard(): void {
    this.silentTicks = 0;
    this.hasAnswered = true;
  }

  /** Whether the follower replied within the last `ticks`. */
  wasHeardWithin(ticks: number): boolean {
    return this.silentTicks < ticks;
  }

  /** Entries up to `lastIndex` were sent: optimistically, the next message continues after them. */
  entriesSent(lastIndex: LogIndex, bytes: number): void {
    assert(lastIndex >= this.nextIndex, `${this.id}: sent ${lastIndex} before ${this.nextIndex}`);
    if (this.state === "probe") {
      this.probeSent = true;
      return;
    }
    this.nextIndex = lastIndex + 1;
    this.#inFlight.push({ lastIndex, bytes });
    this.#inFlightBytes += bytes;
  }

  /**
   * Enters the `snapshot` state, because the follower needs compacted entries. The follower gets
   * only heartbeats until it has the snapshot.
   */
  awaitSnapshot(): void {
    this.probeFrom(this.matchIndex + 1);
    this.state = "snapshot";
  }

  /** Records that the follower has installed a snapshot whose last included index is `index`. */
  snapshotInstalled(index: LogIndex): void {
    this.#raiseMatch(index);
    if (this.state === "snapshot") this.probeFrom(this.matchIndex + 1);
    else this.nextIndex = Math.max(this.nextIndex, this.matchIndex + 1);
  }

  /** Starts a catch-up round, which ends when the follower has `targetIndex`. */
  startCatchUpRound(targetIndex: LogIndex): void {
    this.catchUp = { targetIndex, rounds: this.catchUp.rounds + 1, elapsedTicks: 0 };
  }

  /** Resets the catch-up rounds. */
  endCatchUp(): void {
    this.catchUp = { targetIndex: 0, rounds: 0, elapsedTicks: 0 };
  }

  /** The follower has lost entries that it had stored, so probing starts from scratch. */
  lostItsLog(nextIndex: LogIndex): void {
    this.matchIndex = 0;
    this.doubtedFromRound = null;
    this.probeFrom(nextIndex);
  }

  /**
   * The follower's log matches the leader's: on disk up to `matchIndex`, and at least in memory up
   * to `inMemoryMatchIndex`.
   */
  matched(matchIndex: LogIndex, inMemoryMatchIndex: LogIndex): void {
    this.#raiseMatch(matchIndex);
    if (this.state === "probe") {
      this.nextIndex = Math.max(this.matchIndex, inMemoryMatchIndex) + 1;
      this.state = "replicate";
      this.probeSent = false;
    }
    this.nextIndex = Math.max(this.nextIndex, this.matchIndex + 1);
    this.#releaseAcknowledged();
  }

  /** The logs differ before `nextIndex`: probes for the match point, one message at a time. */
  probeFrom(nextIndex: LogIndex): void {
    this.nextIndex = Math.max(this.matchIndex + 1, nextIndex);
    this.state = "probe";
    this.probeSent = false;
    this.#inFlight = [];
    this.#inFlightBytes = 0;
  }

  /**
   * Raises `matchIndex`, and drops any suspicion of a lost log (`doubtedFromRound`). The follower
   * may have rejected these entries once, and stored them on a later attempt. If the old rejection
   * arrives late, it must not be taken as proof of a lost log.
   */
  #raiseMatch(index: LogIndex): void {
    if (index <= this.matchIndex) return;
    this.matchIndex = index;
    this.doubtedFromRound = null;
  }

  #releaseAcknowledged(): void {
    let released = 0;
    for (const message of this.#inFlight) {
      if (message.lastIndex > this.matchIndex) break;
      this.#inFlightBytes -= message.bytes;
      released += 1;
    }
    if (released > 0) this.#inFlight.splice(0, released);
  }
}
