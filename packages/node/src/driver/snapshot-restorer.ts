import type { LogIndex } from "@quorate/wire";
import type { Clock } from "../ports/clock.ts";
import type { SnapshotName, SnapshotReader, SnapshotStore } from "../ports/snapshot-store.ts";
import type { StateMachine, StateRestorer } from "../ports/state-machine.ts";
import { assert } from "../raft/index.ts";
import type { ByteProgress, SnapshotWork } from "./driver-outcomes.ts";

/** Bytes loaded into the state machine per event loop iteration while the node is serving. */
export const INSTALL_CHUNK_BYTES: number = 256 * 1024;

/** The same at startup, when nothing else needs the event loop. */
export const STARTUP_CHUNK_BYTES: number = 1024 * 1024;

export interface SnapshotRestorerOptions {
  readonly store: SnapshotStore;
  readonly stateMachine: Pick<StateMachine<unknown>, "restore">;
  readonly clock: Clock;
}

interface Restoring {
  /** Double buffering: one is read from disk while the other is loaded. */
  readonly buffers: readonly [Uint8Array, Uint8Array];
  readonly reader: SnapshotReader;
  readonly restorer: StateRestorer;
  readonly startedMs: number;
  readonly done: (name: SnapshotName, work: SnapshotWork) => void;
  /** Loaded so far. */
  bytes: number;
  chunks: number;
}

/**
 * Loads the stored snapshot into the state machine, one chunk per event loop iteration (Raft §7).
 */
export class SnapshotRestorer {
  readonly #options: SnapshotRestorerOptions;
  #restoring: Restoring | null = null;

  constructor(options: SnapshotRestorerOptions) {
    this.#options = options;
  }

  get progress(): (ByteProgress & { readonly index: LogIndex }) | null {
    if (this.#restoring === null) return null;
    const { reader, bytes } = this.#restoring;
    return { index: reader.name.lastIncludedIndex, bytes, totalBytes: reader.totalBytes };
  }

  /**
   * Loads the stored snapshot, which ends at `index`. `done` is called once reads see its state.
   */
  start(index: LogIndex, chunkBytes: number, done: Restoring["done"]): void {
    assert(this.#restoring === null, "a snapshot is already being restored");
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
    const restoring = {
      buffers,
      reader,
      restorer,
      startedMs,
      done,
      bytes: 0,
      chunks: 0,
    };
    this.#restoring = restoring;
    this.#readChunk(restoring, 0);
  }

  /** Stops loading. The state machine must not be used afterwards. */
  stop(): void {
    this.#restoring = null;
  }

  #readChunk(restoring: Restoring, offset: number): void {
    const { reader, buffers, chunks } = restoring;
    reader.read(offset, buffers[chunks % 2] ?? buffers[0], (chunk) => {
      // Yield, so that data ready on the sockets is handled before the next chunk.
      this.#options.clock.soon(() => {
        if (this.#restoring === restoring) this.#take(restoring, chunk);
        else reader.close();
      });
    });
  }

  #take(restoring: Restoring, chunk: Uint8Array): void {
    const { reader, restorer } = restoring;
    restoring.bytes += chunk.length;
    restoring.chunks += 1;
    const isLast = chunk.length === 0 || restoring.bytes === reader.totalBytes;
    // The disk fills the other buffer meanwhile.
    if (!isLast) this.#readChunk(restoring, restoring.bytes);
    if (chunk.length > 0) restorer.write(chunk);
    if (isLast) this.#loadApplication(restoring);
  }

  #loadApplication(restoring: Restoring): void {
    const { clock } = this.#options;
    const { reader, restorer } = restoring;
    const loading = restorer.loadApplication?.(contentOf(reader), clock) ?? null;
    if (loading === null) {
      this.#finish(restoring);
      return;
    }
    // A failure is thrown from a port's callback, like any other.
    void Promise.allSettled([loading]).then(([outcome]) =>
      clock.soon(() => {
        if (this.#restoring !== restoring) reader.close();
        else if (outcome.status === "fulfilled") this.#finish(restoring);
        else throw outcome.reason;
      }),
    );
  }

  #finish(restoring: Restoring): void {
    const { reader, restorer, startedMs, done } = restoring;
    reader.close();
    this.#restoring = null;
    restorer.finish();
    const durationMs = this.#options.clock.nowMs() - startedMs;
    done(reader.name, { bytes: restoring.bytes, durationMs });
  }
}

/** Reads a snapshot on demand. Each chunk is valid until the next. */
export async function* contentOf(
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
