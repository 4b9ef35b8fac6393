import type {
  LogEntry,
  LogIndex,
  NodeId,
  Origin,
  RaftMessage,
  RequestId,
  Role,
  Term,
} from "@quorate/wire";
import { type Cells, END, writeEntries, writeMessage } from "@quorate/wire/trace";
import { isClientWrite } from "../kv/commands/command-codec.ts";
import type {
  ChangeOptions,
  ChangeResult,
  ConfigurationTarget,
  ExpiryResult,
  Output,
  PersistBatch,
  ProposeResult,
  SnapshotChunk,
  SnapshotPoint,
  TransferResult,
} from "../raft/index.ts";
import { RaftCore } from "../raft/index.ts";

/**
 * Receives the trace of a Raft core: a record of its inputs and outputs, for later replay. Each
 * event is a row of values, such as `"peerDown", "n2"`. The values of all rows are appended to the
 * flat array `cells`, with `END` after each row.
 */
export interface TraceSink {
  readonly cells: Cells;
  /**
   * Called when the core has no pending output. A replay of the trace could start from its state at
   * this point.
   */
  onOutputDrained(core: RaftCore): void;
  beforeTick(): void;
  /** Called before each input that should get a timestamp accurate to the millisecond. */
  beforeInput?(): void;
  /** Called when the core has entered a new term, or has become the leader. */
  onElection?(): void;
  /**
   * An idle node sleeps instead of ticking, and later passes the missed ticks ("quiet ticks") to
   * the core in one batch. This is called after such a batch was recorded.
   */
  afterQuietTicks?(): void;
}

/**
 * A Raft core that records every input, output and random number, in order. The rows for random
 * numbers have the kind `dice`.
 */
export class TracedCore extends RaftCore {
  readonly #sink: TraceSink;
  #recordedRole: Role = "follower";
  #recordedTerm: Term = 0;
  #isPassingQuietTicks = false;

  constructor(
    sink: TraceSink,
    ...[config, recovered, random, codec]: ConstructorParameters<typeof RaftCore>
  ) {
    const below = (exclusiveMax: number): number => {
      const randomValue = random.below(exclusiveMax);
      sink.cells.push("dice", randomValue, END);
      return randomValue;
    };
    super(config, recovered, { below }, codec);
    this.#sink = sink;
  }

  override tick(): void {
    if (!this.#isPassingQuietTicks) this.#sink.beforeTick();
    this.#sink.cells.push("tick", END);
    super.tick();
  }

  /**
   * Records, after the fact, the ticks that an idle node slept through. They get no timestamps,
   * because a trace reader would mistake the time of recording for the time at which each tick was
   * due.
   */
  override passQuietTicks(count: number): void {
    this.#isPassingQuietTicks = true;
    super.passQuietTicks(count);
    this.#isPassingQuietTicks = false;
    this.#sink.afterQuietTicks?.();
  }

  override receive(from: NodeId, message: RaftMessage): void {
    this.#sink.beforeInput?.();
    this.#sink.cells.push("receive", from);
    writeMessage(this.#sink.cells, message);
    super.receive(from, message);
  }

  override propose(data: Uint8Array): ProposeResult {
    this.#sink.beforeInput?.();
    this.#sink.cells.push("propose", data.length, isClientWrite(data), END);
    const result = super.propose(data);
    this.#sink.cells.push("result", result.kind === "accepted" ? result.index : result.kind, END);
    return result;
  }

  override readIndex(isForClient = true): RequestId {
    this.#sink.beforeInput?.();
    this.#sink.cells.push("readIndex", isForClient, END);
    return super.readIndex();
  }

  override persisted(sequence: number): void {
    this.#sink.beforeInput?.();
    this.#sink.cells.push("persisted", sequence, END);
    super.persisted(sequence);
  }

  override entriesRead(reader: NodeId | null, entries: readonly LogEntry[]): void {
    this.#sink.beforeInput?.();
    this.#sink.cells.push("entriesRead", reader);
    writeEntries(this.#sink.cells, entries);
    super.entriesRead(reader, entries);
  }

  override entryUnreadable(index: LogIndex): void {
    this.#sink.beforeInput?.();
    this.#sink.cells.push("entryUnreadable", index, END);
    super.entryUnreadable(index);
  }

  override peerDown(peer: NodeId): void {
    this.#sink.beforeInput?.();
    this.#sink.cells.push("peerDown", peer, END);
    super.peerDown(peer);
  }

  override peerDelayed(peer: NodeId): void {
    this.#sink.cells.push("peerDelayed", peer, END);
    super.peerDelayed(peer);
  }

  override expireTimer(): ExpiryResult {
    this.#sink.beforeInput?.();
    this.#sink.cells.push("expireTimer", END);
    return this.#recordResult(super.expireTimer());
  }

  /** Steps down and never campaigns again, because this server's data is out of date. */
  override withdraw(): void {
    this.#sink.beforeInput?.();
    this.#sink.cells.push("withdraw", END);
    super.withdraw();
  }

  override changeMembers(target: ConfigurationTarget, options: ChangeOptions): ChangeResult {
    this.#sink.beforeInput?.();
    this.#sink.cells.push("changeMembers", JSON.stringify([target, options]), END);
    return this.#recordResult(super.changeMembers(target, options));
  }

  /**
   * Proposes the log entry that records the cluster's unique id and initial members. That record is
   * called the cluster's origin.
   */
  override mintOrigin(origin: Origin): ChangeResult {
    this.#sink.beforeInput?.();
    this.#sink.cells.push("mintOrigin", JSON.stringify(origin), END);
    return this.#recordResult(super.mintOrigin(origin));
  }

  override transferLeadership(target: NodeId | null): TransferResult {
    this.#sink.beforeInput?.();
    this.#sink.cells.push("transferLeadership", target, END);
    return this.#recordResult(super.transferLeadership(target));
  }

  override snapshotTaken(index: LogIndex, keepsTrailingEntries = true): SnapshotPoint | null {
    this.#sink.beforeInput?.();
    this.#sink.cells.push("snapshotTaken", index, ...(keepsTrailingEntries ? [] : [false]), END);
    return this.#recordResult(super.snapshotTaken(index, keepsTrailingEntries));
  }

  override snapshotChunkStored(chunk: SnapshotChunk, nextOffset: number): void {
    this.#sink.beforeInput?.();
    this.#sink.cells.push("snapshotChunkStored", chunk.from, nextOffset);
    writeMessage(this.#sink.cells, chunk.message);
    super.snapshotChunkStored(chunk, nextOffset);
  }

  override snapshotReceived(chunk: SnapshotChunk): boolean {
    this.#sink.beforeInput?.();
    this.#sink.cells.push("snapshotReceived", chunk.from);
    writeMessage(this.#sink.cells, chunk.message);
    return this.#recordResult(super.snapshotReceived(chunk));
  }

  override pauseApplying(isPaused: boolean): void {
    this.#sink.cells.push("pauseApplying", isPaused, END);
    super.pauseApplying(isPaused);
  }

  /**
   * This query is recorded like an input, because it has a side effect: a leader builds its
   * messages when it is asked for output.
   */
  override hasOutput(): boolean {
    this.#sink.cells.push("hasOutput", END);
    const hasOutput = super.hasOutput();
    if (!hasOutput) this.#onOutputDrained();
    return hasOutput;
  }

  override takeOutput(): Output {
    this.#sink.cells.push("takeOutput", END);
    const output = super.takeOutput();
    writeOutput(this.#sink.cells, output);
    this.#onOutputDrained();
    return output;
  }

  /** Returns the final batch to persist during a graceful shutdown, or null if everything is stored. */
  override takeLastBatch(): PersistBatch | null {
    this.#sink.cells.push("takeLastBatch", END);
    const batch = super.takeLastBatch();
    if (batch !== null) writeBatch(this.#sink.cells, batch);
    return batch;
  }

  /** Records the role and term if they have changed. */
  recordState(): void {
    const { role, currentTerm } = this;
    if (role === this.#recordedRole && currentTerm === this.#recordedTerm) return;
    if (role === "leader" || currentTerm !== this.#recordedTerm) this.#sink.onElection?.();
    this.#recordedRole = role;
    this.#recordedTerm = currentTerm;
    this.#sink.cells.push("state", role, currentTerm, END);
  }

  #onOutputDrained(): void {
    this.recordState();
    this.#sink.onOutputDrained(this);
  }

  #recordResult<Result>(result: Result): Result {
    this.#sink.cells.push("result", JSON.stringify(result), END);
    return result;
  }
}

function writeOutput(cells: Cells, output: Output): void {
  for (const { to, message } of output.messages) {
    cells.push("send", to, 0);
    writeMessage(cells, message);
  }
  for (const { to, message, afterSequence } of output.messagesAfterPersist) {
    cells.push("send", to, afterSequence);
    writeMessage(cells, message);
  }
  if (output.persist !== null) writeBatch(cells, output.persist);
  if (output.committedEntries.length > 0) {
    cells.push("apply");
    writeEntries(cells, output.committedEntries);
  }
  for (const { requestId, readIndex } of output.readStates) {
    cells.push("reads", requestId, readIndex, END);
  }
  for (const requestId of output.abortedReads) cells.push("reads", requestId, null, END);
  const { installed, snapshotChunks, snapshotsToSend, snapshotAcks } = output;
  if (
    installed !== null ||
    snapshotChunks.length + snapshotsToSend.length + snapshotAcks.length > 0
  ) {
    const pieces = snapshotChunks.map(({ from, message }) => [
      from,
      message.snapshotId,
      message.offset,
    ]);
    cells.push(
      "snapshots",
      JSON.stringify({ installed, pieces, snapshotsToSend, snapshotAcks }),
      END,
    );
  }
}

/**
 * Records a batch to be persisted. `clearsVoteFloor` lifts the restriction on voting that applies
 * after a node has lost entries to corruption.
 */
function writeBatch(cells: Cells, batch: PersistBatch): void {
  const { sequence, hardState, snapshot, clearsVoteFloor } = batch;
  const hasOnlyEntries =
    hardState === null && snapshot === undefined && clearsVoteFloor === undefined;
  cells.push(
    "store",
    sequence,
    hasOnlyEntries ? null : JSON.stringify({ hardState, snapshot, clearsVoteFloor }),
  );
  writeEntries(cells, batch.entries);
}
