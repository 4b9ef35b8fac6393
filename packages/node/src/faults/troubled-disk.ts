import type { DiskFault } from "@quorate/wire";
import type { Clock, Timer } from "../ports/clock.ts";
import type { Storage } from "../ports/storage.ts";
import type { PersistBatch, RecoveredState } from "../raft/index.ts";
import type { Shortage } from "../storage/index.ts";

const FULL: Shortage = {
  what: "the disk is full",
  remedy: "It was made so on purpose: quorate heal",
  isOfRoom: true,
};

/** A storage whose writes begin late, wait for room or fail. What it calls durable is durable. */
export class TroubledDisk implements Storage {
  readonly #storage: Storage;
  readonly #clock: Clock;
  readonly #fail: (error: Error) => void;
  #fault: DiskFault | null = null;
  /** The core has one batch in flight at most. */
  #waiting: Parameters<Storage["persist"]> | null = null;
  #timer: Timer | null = null;

  constructor(storage: Storage, clock: Clock, fail: (error: Error) => void) {
    this.#storage = storage;
    this.#clock = clock;
    this.#fail = fail;
  }

  get recovered(): RecoveredState {
    return this.#storage.recovered;
  }

  /** As with a real disk, that it is full shows once a write meets it. */
  get shortage(): Shortage | null {
    return this.#waiting !== null && this.#fault?.trouble === "full" ? FULL : null;
  }

  /** A write that waits meets the new fault, or goes on. */
  set(fault: DiskFault | null): void {
    if (fault === this.#fault) return;
    this.#fault = fault;
    this.#timer?.cancel();
    this.#resumeAt(this);
  }

  persist(batch: PersistBatch, done: () => void): void {
    const fault = this.#fault;
    if (fault === null) this.#storage.persist(batch, done);
    else if (fault.trouble === "failing") {
      this.#clock.soon(() => this.#fail(new Error("a write failed on purpose")));
    } else this.#waiting = [batch, done];
    if (fault?.trouble === "slow") {
      this.#timer = this.#clock.after(fault.delayMs, () => this.#resumeAt(this.#storage));
    }
  }

  sizeBytes(): number {
    return this.#storage.sizeBytes();
  }

  close(): Promise<void> {
    return this.#storage.close();
  }

  #resumeAt(storage: Storage): void {
    const waiting = this.#waiting;
    this.#waiting = null;
    if (waiting !== null) storage.persist(...waiting);
  }
}
