import type { Account, Reservation, MemoryRefusal } from "../../../budget/account.ts";
import type { Clock } from "../../../ports/clock.ts";
import { MemoryCharge } from "../memory-charge.ts";

/** The assumed ratio of encoded size to data size. It allows for base64 in JSON. */
const ENCODED_SIZE_RATIO = 1.5;
/**
 * A watch stream that has waited this long for memory gives up. Its client is told to resume the
 * watch, possibly on another node.
 */
const WAIT_MAX_MS = 30_000;

/** Estimates the memory needed for a response with `dataBytes` of keys and values. */
export function estimateEncodedBytes(dataBytes: number): number {
  return Math.ceil(ENCODED_SIZE_RATIO * dataBytes);
}

/** Why a stream gave up waiting for memory. */
export interface MemoryWaitFailure {
  /** The budget's reason for refusing the last reservation. */
  readonly refusal: MemoryRefusal;
  /**
   * True if waiting cannot help, because too much of the budget is held by long-lived connections
   * and watches.
   */
  readonly isPermanent: boolean;
}

/**
 * The memory that one watch stream has reserved for its next response. The memory comes from the
 * node's budget, which limits the total memory used for clients. While the stream waits for a
 * reservation, it holds no memory.
 */
export class EventMemory {
  readonly #account: Account;
  readonly #clock: Clock;
  readonly #wakeStream: () => void;
  readonly #heldMemory = new MemoryCharge();
  #pendingReservation: Reservation | null = null;
  #lastRefusal: MemoryRefusal | null = null;
  #waitingSinceMs: number | null = null;

  constructor(account: Account, clock: Clock, wakeStream: () => void) {
    this.#account = account;
    this.#clock = clock;
    this.#wakeStream = wakeStream;
  }

  /** The most memory that the budget can ever grant for one response. */
  get maxReservationBytes(): number {
    return this.#account.maxReservationBytes;
  }

  /** Whether the stream can have `bytes` in total now, counting the memory that it already holds. */
  canHold(bytes: number): boolean {
    const moreBytes = bytes - this.#heldMemory.bytes;
    return moreBytes <= 0 || this.#account.hasRoom("replies", moreBytes);
  }

  /** Ends any wait, and holds `bytes` while the node builds the response. */
  hold(bytes: number): void {
    this.#pendingReservation?.release();
    this.#pendingReservation = null;
    this.#lastRefusal = null;
    this.#waitingSinceMs = null;
    this.#heldMemory.set(this.#account, "replies", bytes);
    // The budget treats a client as stalled if it holds memory and makes no progress. Here the
    // client is only waiting for the node to build the response, so report progress on its behalf.
    if (bytes > 0) this.#account.noteProgress();
  }

  /**
   * Starts or continues waiting for `bytes` of memory. Call it when {@link canHold} returns false.
   * The stream is woken once the budget grants or refuses the memory. Returns null while the stream
   * should keep waiting, or else the reason to give up.
   */
  wait(bytes: number): MemoryWaitFailure | null {
    const account = this.#account;
    const refusal = this.#lastRefusal;
    this.#heldMemory.release();
    if (this.#pendingReservation !== null || account.isClosed) return null;
    const nowMs = this.#clock.nowMs();
    this.#waitingSinceMs ??= nowMs;
    this.#lastRefusal = null;
    if (refusal !== null) {
      const isPermanent = bytes > account.attainableBytes;
      if (isPermanent || nowMs - this.#waitingSinceMs >= WAIT_MAX_MS) {
        return { refusal, isPermanent };
      }
    }
    this.#pendingReservation = account.reserve("replies", bytes, (newRefusal) => {
      if (newRefusal === null) this.hold(bytes);
      this.#pendingReservation = null;
      this.#lastRefusal = newRefusal;
      this.#wakeStream();
    });
    if (this.#pendingReservation.isGranted) {
      this.hold(bytes);
      this.#wakeStream();
    }
    return null;
  }
}
