import type { RequestId } from "@quorate/wire";
import type { Connection, FrameAdmission } from "@quorate/wire/net";
import type { Clock, Timer } from "../../ports/clock.ts";
import type { Refusal } from "../../service/refusal.ts";
import { type ClientMemory, MemoryWait } from "./client-memory.ts";
import type { ReadScheduler, StoppedReader } from "./read-scheduler.ts";

/**
 * The maximum number of discarded requests that may be waiting for their error reply. A request can
 * be discarded when there is no memory to read it, and its reply is then delayed until memory is
 * available.
 */
const DISCARDED_REQUESTS_MAX = 512;
/**
 * When memory becomes available for a discarded request, the client is told to retry. The memory
 * stays reserved for that retry for this long.
 */
const RETRY_RESERVATION_MS = 1000;

const RETRY_NOW_REFUSAL: Refusal = {
  code: "overloaded",
  message: "the node's memory budget had no room for the request when it arrived: retry it now",
};

export interface RequestAdmissionOptions {
  readonly clock: Clock;
  readonly connection: Connection;
  readonly memory: ClientMemory;
  readonly readScheduler: ReadScheduler;
  /** No frame is read while this returns true. Call `pauseOrResume` whenever its result changes. */
  readonly isReadingBlocked: () => boolean;
  /**
   * Checks whether the client may send a large frame. Returns null if it may, and a refusal if not.
   * Returns `wait` if the permission check is still pending, and reading must then stop.
   */
  readonly checkLargeFrame: () => Refusal | "wait" | null;
  /**
   * Refuses a large frame that is being discarded. `requestId` is null if the frame is not a
   * request.
   */
  readonly refuse: (requestId: RequestId | null, refusal: Refusal) => void;
}

/**
 * Decides when a connection's next frame is read: credentials are checked first, then memory is
 * reserved, and only then is the frame decoded.
 *
 * If no memory is available, reading normally pauses. But a paused socket still holds its buffers,
 * and delays any lease renewals that the client sent after the frame. So the request may be
 * discarded instead. The client is told to retry only once memory is available, so that it does not
 * keep resending megabytes in vain.
 */
export class RequestAdmission implements FrameAdmission, StoppedReader {
  readonly #options: RequestAdmissionOptions;
  readonly #memoryWait: MemoryWait;
  readonly #discardedRequestIds: RequestId[] = [];
  #reservationExpiryTimer: Timer | null = null;
  #hasTooManyPending = false;
  #awaitsMemory = false;
  #isSocketPaused = false;

  constructor(options: RequestAdmissionOptions) {
    this.#options = options;
    this.#memoryWait = new MemoryWait(options.memory.account, "requests", (memoryRefusal) =>
      this.#onMemoryGrantedOrRefused(memoryRefusal),
    );
  }

  /**
   * Pauses the socket while the connection has too many pending requests. Frames that have already
   * arrived are still decoded.
   */
  setTooManyPending(hasTooManyPending: boolean): void {
    if (hasTooManyPending === this.#hasTooManyPending) return;
    this.#hasTooManyPending = hasTooManyPending;
    this.pauseOrResume();
  }

  /**
   * Whether the next frame may be read now. If this event loop iteration has no time left for
   * reading, the connection is queued to resume later.
   */
  isReady(): boolean {
    const { isReadingBlocked, readScheduler } = this.#options;
    if (isReadingBlocked()) return false;
    if (readScheduler.hasTime()) return true;
    readScheduler.add(this);
    return false;
  }

  admit(bodyBytes: number, requestId: RequestId | null): "read" | "wait" | "skip" {
    const { isReadingBlocked, checkLargeFrame, refuse } = this.#options;
    const decision = isReadingBlocked()
      ? "wait"
      : (checkLargeFrame() ?? this.#requestMemory(bodyBytes, requestId));
    if (decision === "granted") return "read";
    if (decision === "wait" || decision === "skip") return decision;
    if (this.#discardedRequestIds.length === 0) this.#memoryWait.cancel();
    refuse(requestId, decision);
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
    this.#options.readScheduler.endBatch();
    this.#options.memory.recountBuffers();
  }

  /** Pauses or resumes the socket to match the current state, and schedules any waiting frames. */
  pauseOrResume(): void {
    const { connection, readScheduler, isReadingBlocked } = this.#options;
    const isDecodingStopped = this.#awaitsMemory || isReadingBlocked();
    const shouldPauseSocket = isDecodingStopped || this.#hasTooManyPending;
    // Schedule the waiting frames instead of reading them now, because the Raft driver may be in
    // the middle of applying entries.
    if (!isDecodingStopped && connection.hasWaitingFrames) readScheduler.add(this);
    if (shouldPauseSocket === this.#isSocketPaused || !connection.isOpen) return;
    this.#isSocketPaused = shouldPauseSocket;
    if (shouldPauseSocket) connection.pauseReading();
    else connection.resumeReading();
  }

  close(): void {
    this.#reservationExpiryTimer?.cancel();
    this.#memoryWait.cancel();
    this.#options.readScheduler.remove(this);
  }

  #requestMemory(
    bodyBytes: number,
    requestId: RequestId | null,
  ): ReturnType<MemoryWait["requestMemory"]> | "skip" {
    this.#reservationExpiryTimer?.cancel();
    const decision = this.#memoryWait.requestMemory(bodyBytes);
    if (decision !== "wait") return decision;
    const { length } = this.#discardedRequestIds;
    const shouldPause =
      length === 0
        ? this.#awaitsMemory || this.#options.memory.mayPauseReading
        : length >= DISCARDED_REQUESTS_MAX;
    if (!shouldPause && requestId !== null) {
      this.#discardedRequestIds.push(requestId);
      return "skip";
    }
    this.#awaitsMemory = true;
    this.pauseOrResume();
    return "wait";
  }

  #onMemoryGrantedOrRefused(memoryRefusal: Refusal | null): void {
    const { memory, clock, refuse } = this.#options;
    if (memoryRefusal !== null) memory.noteRefusal();
    if (!this.#awaitsMemory) {
      if (memoryRefusal === null) {
        this.#reservationExpiryTimer = clock.after(RETRY_RESERVATION_MS, () =>
          this.#memoryWait.cancel(),
        );
      } else this.#memoryWait.cancel();
    }
    for (const requestId of this.#discardedRequestIds.splice(0)) {
      refuse(requestId, memoryRefusal ?? RETRY_NOW_REFUSAL);
    }
    this.#awaitsMemory = false;
    this.pauseOrResume();
  }
}
