import type { LogEntry } from "@quorate/wire";
import type { BackupHeader } from "@quorate/wire/backup";
import { asError } from "@quorate/wire/text";
import type { AnyApplication } from "../ports/application.ts";
import { decodeCommand } from "../kv/commands/command-codec.ts";
import { preservingApplicationState } from "../kv/application/application-copy.ts";
import { KvStateMachine } from "../kv/kv-state-machine.ts";
import { WORK_BUDGET_PER_TURN } from "../ports/work.ts";
import { forceGarbageCollection } from "../kv/memory/dropped-memory.ts";
import type { Clock } from "../ports/clock.ts";
import type { Chunks, StateRestorer, StateSnapshot } from "../ports/state-machine.ts";
import type { ReadResult } from "../ports/storage.ts";
import type { Log } from "../reports/log.ts";
import { BackupStream } from "../service/backup/backup-stream.ts";
import type { SealedData, SealedLog } from "../storage/directory/seal.ts";

/** Bytes processed before yielding to the event loop, so that the node stays responsive. */
const BYTES_PER_YIELD = 256 * 1024;
/** The fixed cost of applying an entry, expressed in bytes and added to its size. */
const ENTRY_COST_BYTES = 128;
/** The storage also limits the time of a read, and so its size. */
const ENTRIES_PER_READ = 256;

export interface RecoveryBackupWriterOptions {
  /** The snapshot and log that the node kept when it left its old cluster. */
  readonly sealedData: SealedData;
  /**
   * The user's state machine. It must be in its initial state, and is reset to that after each
   * attempt.
   */
  readonly application: AnyApplication | null;
  readonly clock: Clock;
  readonly wallMs: () => number;
  readonly log: Log;
}

/**
 * Writes a backup of a surviving node's data, so that a cluster that lost its quorum can be
 * recovered. The node has already left the old cluster and set its snapshot and log aside ("sealed"
 * them). This class loads the snapshot into a new store, applies the whole log, and saves the store
 * as the backup file. Entries not known to be committed are included, because the lost leader may
 * have acknowledged them.
 */
export class RecoveryBackupWriter {
  readonly #options: RecoveryBackupWriterOptions;
  readonly #abortController = new AbortController();
  #currentAttempt: Promise<void> | null = null;
  #failure: Error | null = null;
  #processedBytes = 0;

  constructor(options: RecoveryBackupWriterOptions) {
    this.#options = options;
  }

  /** A progress counter: roughly the bytes read, applied and written so far. */
  get processedBytes(): number {
    return this.#processedBytes;
  }

  /**
   * Returns the size of the finished backup, or null if it is not finished. Starts writing the
   * backup if no attempt is running.
   * @throws the error of a failed attempt, once. The next call starts a new attempt.
   */
  getSizeOrStartWriting(): number | null {
    const failure = this.#failure;
    this.#failure = null;
    if (failure !== null) throw failure;
    if (this.#currentAttempt !== null || this.#abortController.signal.aborted) return null;
    const sizeBytes = this.#options.sealedData.copyBytes();
    if (sizeBytes === null) this.#currentAttempt = this.#attempt();
    return sizeBytes;
  }

  /** Aborts the backup. Resolves once neither the node's old data nor the application is in use. */
  async close(): Promise<void> {
    this.#abortController.abort();
    await this.#currentAttempt;
  }

  async #attempt(): Promise<void> {
    const { application, clock, log } = this.#options;
    try {
      if (application === null) await this.#write();
      else await preservingApplicationState(application, clock, () => this.#write());
    } catch (error) {
      this.#failure = asError(error);
      if (!this.#abortController.signal.aborted) {
        log.warn({ err: error }, "could not copy its data");
      }
    }
    this.#currentAttempt = null;
  }

  async #write(): Promise<void> {
    const { sealedData, application, log } = this.#options;
    // Free the memory of the store that the node used as a member, before building the new store.
    forceGarbageCollection();
    const store = new KvStateMachine(application, this.#options.clock);
    store.replayThrough(Infinity);
    const accessChangedAtMs = await this.#loadSnapshotAndLog(store);
    /**
     * The time up to which the backup's users and permissions are known to be current. This node
     * may have missed later changes.
     */
    const accessKnownUntilMs = accessChangedAtMs ?? sealedData.snapshotTimeMs();
    const header = { ...this.#createHeader(store), accessKnownUntilMs };
    const snapshot = store.view("current");
    try {
      const content = this.#trackProgress(this.#readChunks(snapshot));
      await sealedData.writeCopy({ header, content }, (bytes) => (this.#processedBytes += bytes));
    } finally {
      snapshot.release();
      await store.close();
    }
    const { index, revision, keys } = header;
    log.info({ index, revision, keys }, `copied its data up to index ${index}`);
  }

  /** Returns what `#applyLog` does. */
  async #loadSnapshotAndLog(store: KvStateMachine): Promise<number | null> {
    const { sealedData, clock } = this.#options;
    const loading: { restorer: StateRestorer | null } = { restorer: null };
    const log = await sealedData.read({
      onLogRead: () => (this.#processedBytes += 1),
      onSnapshotRead: (chunk) => {
        this.#processedBytes += chunk.length;
        (loading.restorer ??= store.restore()).write(chunk);
      },
      onSnapshotAgain: () => (loading.restorer = null),
    });
    try {
      const { recovered } = log;
      const content = this.#trackProgress(sealedData.readSnapshot(recovered.snapshot));
      await loading.restorer?.loadApplication?.(content, clock);
      loading.restorer?.finish();
      const lastIndex = recovered.entries.at(-1)?.index ?? recovered.snapshot.lastIncludedIndex;
      const expectedLastIndex = sealedData.seal.log.lastLogIndex;
      if (lastIndex === expectedLastIndex) return await this.#applyLog(store, log);
      throw new Error(
        `its log is damaged: it ends at index ${lastIndex}, not ${expectedLastIndex}`,
      );
    } finally {
      await log.close();
    }
  }

  /**
   * Applies the entries after the snapshot. Returns the leader's time at the last change of users
   * or roles, or null if the log has no such change.
   */
  async #applyLog(store: KvStateMachine, log: SealedLog): Promise<number | null> {
    const { snapshot } = log.recovered;
    let accessChangedAtMs: number | null = null;
    let bytesAtLastYield = this.#processedBytes;
    let workAtLastYield = store.applicationCost.work;
    for await (const entry of readWholeLog(log)) {
      if (entry.kind !== "command") continue;
      const { access } = store;
      const isInSnapshot = entry.index <= snapshot.lastIncludedIndex;
      if (!isInSnapshot) store.apply(entry);
      const command = isInSnapshot || access !== store.access ? decodeCommand(entry.data) : null;
      if (command?.kind === "changeAccess") {
        accessChangedAtMs = command.wallClockMs ?? this.#options.wallMs();
      }
      this.#processedBytes += entry.data.length + ENTRY_COST_BYTES;
      const { work } = store.applicationCost;
      if (
        this.#processedBytes - bytesAtLastYield < BYTES_PER_YIELD &&
        work - workAtLastYield < WORK_BUDGET_PER_TURN
      ) {
        continue;
      }
      workAtLastYield = work;
      bytesAtLastYield = this.#processedBytes;
      await new Promise<void>((resolve) => this.#options.clock.soon(resolve));
      this.#abortController.signal.throwIfAborted();
    }
    return accessChangedAtMs;
  }

  async *#readChunks(snapshot: StateSnapshot): AsyncIterable<Uint8Array> {
    for (let chunk; (chunk = snapshot.read(BYTES_PER_YIELD)) !== null;) {
      yield chunk;
      await snapshot.fill?.(this.#options.clock);
    }
  }

  async *#trackProgress(chunks: Chunks): AsyncIterable<Uint8Array> {
    for await (const chunk of chunks) {
      this.#abortController.signal.throwIfAborted();
      this.#processedBytes += chunk.length;
      yield chunk;
    }
  }

  #createHeader(store: KvStateMachine): BackupHeader {
    const { clusterId, log } = this.#options.sealedData.seal;
    const backupPoint = {
      clusterId,
      origin: log.origin,
      replaces: log.replaces,
      node: log.id,
      index: log.lastLogIndex,
      term: log.lastLogTerm,
      timeMs: this.#options.wallMs(),
      isStale: true,
    };
    const stream = new BackupStream(store, backupPoint, "current");
    stream.release();
    return stream.header;
  }
}

/** Yields the entries that are only on disk, and then those in memory. */
async function* readWholeLog(log: SealedLog): AsyncIterable<LogEntry> {
  const { beforeFirst, entries: tail } = log.recovered;
  const tailIndex = tail[0]?.index ?? 0;
  for (let index = beforeFirst.index + 1; index < tailIndex;) {
    const { promise, resolve } = Promise.withResolvers<ReadResult>();
    log.readEntries(index, Math.min(index + ENTRIES_PER_READ, tailIndex) - 1, resolve);
    const result = await promise;
    if (result instanceof Error) throw result;
    yield* result;
    index += result.length;
  }
  yield* tail;
}
