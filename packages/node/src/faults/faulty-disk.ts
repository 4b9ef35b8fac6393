import type { DiskFault } from "@quorate/wire";
import type { Clock, Timer } from "../ports/clock.ts";
import type { Storage } from "../ports/storage.ts";
import type { PersistBatch, RecoveredState } from "../raft/index.ts";
import type { Shortage } from "../storage/index.ts";

const DISK_FULL: Shortage = {
  what: "the disk is full",
  remedy: "This is an injected fault: clear it with quorate heal",
  isOfRoom: true,
};

/**
 * Wraps a storage so that writes are delayed, wait for disk space, or fail. It never acknowledges a
 * write that is not durable.
 */
export class FaultyDisk implements Storage {
  readonly #storage: Storage;
  readonly #clock: Clock;
  readonly #fail: (error: Error) => void;
  #fault: DiskFault | null = null;
  /** The write that the fault is delaying. The Raft core has at most one batch in flight. */
  #pendingWrite: Parameters<Storage["persist"]> | null = null;
  #timer: Timer | null = null;

  constructor(storage: Storage, clock: Clock, fail: (error: Error) => void) {
    this.#storage = storage;
    this.#clock = clock;
    this.#fail = fail;
  }

  get recovered(): RecoveredState {
    return this.#storage.recovered;
  }

  /**
   * The resource that a write is waiting for, or null. As with a real disk, a full disk is reported
   * only once a write has been attempted.
   */
  get shortage(): Shortage | null {
    return this.#pendingWrite !== null && this.#fault?.trouble === "full" ? DISK_FULL : null;
  }

  /** Replaces the fault, and retries any waiting write under the new one. */
  set(fault: DiskFault | null): void {
    if (fault === this.#fault) return;
    this.#fault = fault;
    this.#timer?.cancel();
    this.#submitPendingWrite(this);
  }

  persist(batch: PersistBatch, done: () => void): void {
    const fault = this.#fault;
    if (fault === null) this.#storage.persist(batch, done);
    else if (fault.trouble === "failing") {
      this.#clock.soon(() =>
        this.#fail(new Error("a write failed because of an injected disk fault")),
      );
    } else this.#pendingWrite = [batch, done];
    if (fault?.trouble === "slow") {
      this.#timer = this.#clock.after(fault.delayMs, () => this.#submitPendingWrite(this.#storage));
    }
  }

  readEntries(...read: Parameters<Storage["readEntries"]>): void {
    this.#storage.readEntries(...read);
  }

  sizeBytes(): number {
    return this.#storage.sizeBytes();
  }

  close(): Promise<void> {
    return this.#storage.close();
  }

  #submitPendingWrite(storage: Storage): void {
    const waiting = this.#pendingWrite;
    this.#pendingWrite = null;
    if (waiting !== null) storage.persist(...waiting);
  }
}
