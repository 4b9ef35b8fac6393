import type { LogIndex } from "@quorate/wire";
import type { Clock } from "../ports/clock.ts";
import type { SnapshotName, SnapshotReader, SnapshotStore } from "../ports/snapshot-store.ts";
import type { StateMachine, StateRestorer } from "../ports/state-machine.ts";
import { assert } from "../raft/index.ts";
import type { ByteProgress, SnapshotWork } from "./driver-outcomes.ts";

/** Bytes loaded into the state machine per event loop iteration while the node is serving. */
export const INSTALL_CHUNK_BYTES: number = 256 * 1024;

/** Bytes loaded per event loop iteration at startup, when nothing else needs the event loop. */
export const STARTUP_CHUNK_BYTES: number = 1024 * 1024;

export interface SnapshotRestorerOptions {
  readonly store: SnapshotStore;
  readonly stateMachine: Pick<StateMachine<unknown>, "restore">;
  readonly clock: Clock;
}

interface RestoreJob {
  /** While one buffer is filled from disk, the other is loaded into the state machine. */
  readonly buffers: readonly [Uint8Array, Uint8Array];
  readonly reader: SnapshotReader;
  readonly restorer: StateRestorer;
  readonly startedMs: number;
  readonly done: (name: SnapshotName, work: SnapshotWork) => void;
  /** Loaded so far. */
  loadedBytes: number;
  loadedChunks: number;
}

/**
 * Loads the stored snapshot into the state machine, one chunk per event loop iteration (Raft §7).
 */
export class SnapshotRestorer {
  readonly #options: SnapshotRestorerOptions;
  #job: RestoreJob | null = null;

  constructor(options: SnapshotRestorerOptions) {
    this.#options = options;
  }

  get progress(): (ByteProgress & { readonly index: LogIndex }) | null {
    if (this.#job === null) return null;
    const { reader, loadedBytes } = this.#job;
    return {
      index: reader.name.lastIncludedIndex,
      bytes: loadedBytes,
      totalBytes: reader.totalBytes,
    };
  }

  /**
   * Loads the stored snapshot, which ends at `index`. `done` is called once the restored state is
   * visible to readers.
   */
  start(index: LogIndex, chunkBytes: number, done: RestoreJob["done"]): void {
    assert(this.#job === null, "a snapshot is already being restored");
    const { store, stateMachine, clock } = this.#options;
    const reader = store.open();
    assert(
      reader?.name.lastIncludedIndex === index,
      `the stored snapshot ends at ${reader?.name.lastIncludedIndex ?? "nothing"}, not at ${index}`,
    );
    const restorer = stateMachine.restore();
    const startedMs = clock.nowMs();
    const bufferBytes = Math.min(chunkBytes, reader.totalBytes);
    const buffers = [new Uint8Array(bufferBytes), new Uint8Array(bufferBytes)] as const;
    const job = {
      buffers,
      reader,
      restorer,
      startedMs,
      done,
      loadedBytes: 0,
      loadedChunks: 0,
    };
    this.#job = job;
    this.#readChunk(job, 0);
  }

  /** Stops loading. The state machine must not be used afterwards. */
  stop(): void {
    this.#job = null;
  }

  #readChunk(job: RestoreJob, offset: number): void {
    const { reader, buffers, loadedChunks } = job;
    reader.read(offset, buffers[loadedChunks % 2] ?? buffers[0], (chunk) => {
      // Yield, so that data ready on the sockets is handled before the next chunk.
      this.#options.clock.soon(() => {
        if (this.#job === job) this.#loadChunk(job, chunk);
        else reader.close();
      });
    });
  }

  #loadChunk(job: RestoreJob, chunk: Uint8Array): void {
    const { reader, restorer } = job;
    job.loadedBytes += chunk.length;
    job.loadedChunks += 1;
    const isLast = chunk.length === 0 || job.loadedBytes === reader.totalBytes;
    // Start reading the next chunk into the other buffer before loading this chunk.
    if (!isLast) this.#readChunk(job, job.loadedBytes);
    if (chunk.length > 0) restorer.write(chunk);
    if (isLast) this.#loadApplication(job);
  }

  /**
   * Loads the state of the application (an optional, user-supplied state machine), and then
   * finishes the restore.
   */
  #loadApplication(job: RestoreJob): void {
    const { clock } = this.#options;
    const { reader, restorer } = job;
    const loading = restorer.loadApplication?.(readSnapshotChunks(reader), clock) ?? null;
    if (loading === null) {
      this.#finish(job);
      return;
    }
    // If loading fails, throw the error inside a `clock.soon` callback. It then surfaces like the
    // node's other fatal errors, instead of as a promise rejection.
    void Promise.allSettled([loading]).then(([outcome]) =>
      clock.soon(() => {
        if (this.#job !== job) reader.close();
        else if (outcome.status === "fulfilled") this.#finish(job);
        else throw outcome.reason;
      }),
    );
  }

  #finish(job: RestoreJob): void {
    const { reader, restorer, startedMs, done } = job;
    reader.close();
    this.#job = null;
    restorer.finish();
    const durationMs = this.#options.clock.nowMs() - startedMs;
    done(reader.name, { bytes: job.loadedBytes, durationMs });
  }
}

/**
 * Reads a snapshot chunk by chunk. The chunks share one buffer, so each is valid only until the
 * next is requested.
 */
export async function* readSnapshotChunks(
  reader: SnapshotReader,
  onRead?: (bytes: number) => void,
): AsyncIterable<Uint8Array> {
  const buffer = new Uint8Array(Math.min(INSTALL_CHUNK_BYTES, reader.totalBytes));
  const read = (offset: number): Promise<Uint8Array> =>
    new Promise((resolve) => reader.read(offset, buffer, resolve));
  for (let offset = 0; offset < reader.totalBytes;) {
    const chunk = await read(offset);
    if (chunk.length === 0) return;
    offset += chunk.length;
    onRead?.(chunk.length);
    yield chunk;
  }
}
