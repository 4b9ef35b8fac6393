import type { RequestId } from "@quorate/wire";
import type { Connection, FrameAdmission } from "@quorate/wire/net";
import type { Refusal } from "../../service/refusal.ts";
import { type ClientMemory, RoomWait } from "./client-memory.ts";
import type { ReadScheduler, StoppedReader } from "./read-scheduler.ts";

export interface RequestIntakeOptions {
  readonly connection: Connection;
  readonly memory: ClientMemory;
  readonly reads: ReadScheduler;
  /** While this is true, no frame is read. The owner calls `update` when it changes. */
  readonly isHolding: () => boolean;
  /** Whether the caller may send a large frame: null if so, and `wait` if a hold has begun. */
  readonly judgeLarge: () => Refusal | "wait" | null;
  /** A large frame is being discarded. `requestId` is null if it is no request. */
  readonly refuse: (requestId: RequestId | null, refusal: Refusal) => void;
}

/** Decides when a connection's next frame is read: credentials first, then memory, and only then decoding. */
export class RequestIntake implements FrameAdmission, StoppedReader {
  readonly #options: RequestIntakeOptions;
  readonly #room: RoomWait;
  #isFull = false;
  #awaitsRoom = false;
  #isPaused = false;

  constructor(options: RequestIntakeOptions) {
    this.#options = options;
    this.#room = new RoomWait(options.memory, "requests", () => {
      this.#awaitsRoom = false;
      this.update();
    });
  }

  /** Backpressure from pending requests. The frames that have already arrived are still read. */
  setFull(isFull: boolean): void {
    if (isFull === this.#isFull) return;
    this.#isFull = isFull;
    this.update();
  }

  isReady(): boolean {
    const { isHolding, reads } = this.#options;
    if (isHolding()) return false;
    if (reads.hasTime()) return true;
    reads.add(this);
    return false;
  }

  admit(bodyBytes: number, requestId: RequestId | null): "read" | "wait" | "skip" {
    const { isHolding, judgeLarge, refuse } = this.#options;
    const verdict = isHolding() ? "wait" : (judgeLarge() ?? this.#askForRoom(bodyBytes));
    if (verdict === "granted") return "read";
    if (verdict === "wait") return "wait";
    this.#room.cancel();
    refuse(requestId, verdict);
    return "skip";
  }

  onProgress(): void {
    this.#options.memory.account.noteProgress();
  }

  resume(): void {
    this.#options.connection.resumeFrames();
  }

  /** Call after each batch of frames. */
  endBatch(): void {
    this.#options.reads.endBatch();
    this.#options.memory.recount();
  }

  update(): void {
    const { connection, reads, isHolding } = this.#options;
    const isStopped = this.#awaitsRoom || isHolding();
    const isPaused = isStopped || this.#isFull;
    // Deferred, because the driver may be in the middle of applying entries.
    if (!isStopped && connection.hasWaitingFrames) reads.add(this);
    if (isPaused === this.#isPaused || !connection.isOpen) return;
    this.#isPaused = isPaused;
    if (isPaused) connection.pauseReading();
    else connection.resumeReading();
  }

  close(): void {
    this.#room.cancel();
    this.#options.reads.remove(this);
  }

  #askForRoom(bodyBytes: number): ReturnType<RoomWait["ask"]> {
    const verdict = this.#room.ask(bodyBytes);
    this.#awaitsRoom = verdict === "wait";
    if (this.#awaitsRoom) this.update();
    return verdict;
  }
}
