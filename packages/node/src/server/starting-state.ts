import type { Logger } from "pino";
import type { KvStateMachine } from "../kv/kv-state-machine.ts";
import { KvSnapshotError } from "../kv/snapshot/snapshot-error.ts";
import type { Clock } from "../ports/clock.ts";
import type { StateRestorer } from "../ports/state-machine.ts";
import { unusableSnapshot } from "./unusable-snapshot.ts";

/** A start that takes longer says how far it is, this often. */
const TOLD_EVERY_MS = 1000;

/**
 * Takes the snapshot of a directory into the store while the directory is read: the log comes from
 * another thread, and a million keys take longer than it does.
 */
export class StartingState {
  readonly #store: KvStateMachine;
  readonly #clock: Clock;
  readonly #log: Logger;
  #restorer: StateRestorer | null = null;
  #bytes = 0;
  #toldMs: number;

  constructor(store: KvStateMachine, clock: Clock, log: Logger) {
    this.#store = store;
    this.#clock = clock;
    this.#log = log;
    this.#toldMs = clock.nowMs();
  }

  /** Takes in the next piece. Returns how many bytes that makes. */
  write(piece: Uint8Array): number {
    this.#restorer ??= this.#store.restore();
    this.#restorer.write(piece);
    this.#bytes += piece.length;
    const nowMs = this.#clock.nowMs();
    if (nowMs - this.#toldMs >= TOLD_EVERY_MS) {
      this.#toldMs = nowMs;
      this.#log.info({ bytes: this.#bytes }, "takes in its snapshot");
    }
    return this.#bytes;
  }

  /** The pieces so far were of another snapshot. */
  restart(): void {
    this.#restorer = null;
    this.#bytes = 0;
  }

  /**
   * The directory is sound: its snapshot, if any, is the state from now on.
   *
   * @throws StorageError where it is none of this store's; `directory` is for the message.
   */
  finish(directory: string): void {
    try {
      this.#restorer?.finish();
    } catch (error) {
      throw error instanceof KvSnapshotError ? unusableSnapshot(directory, error) : error;
    }
  }
}
