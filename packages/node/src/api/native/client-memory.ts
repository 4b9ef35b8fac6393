import type { Connection } from "@quorate/wire/net";
import { ConnectionError } from "@quorate/wire/net";
import type { Account, Reservation, MemoryRefusal } from "../../budget/account.ts";
import type { MemoryBudget } from "../../budget/memory-budget.ts";
import type { Owner, MemoryUse } from "../../budget/shares.ts";
import { connectionBytes } from "../../budget/socket-sizes.ts";
import type { Clock, Timer } from "../../ports/clock.ts";
import type { CallerMemory } from "../../service/request-context.ts";

/**
 * Queued output below this size is not charged to the memory budget separately: the fixed amount
 * charged for each connection covers it. Such output is usually sent within the same event loop
 * iteration.
 */
export const UNCHARGED_QUEUE_BYTES = 4096;
/**
 * The interval at which a connection's buffer sizes are polled. They can change without any event:
 * when the kernel takes the last queued output, and when a paused socket buffers more input.
 */
const RECOUNT_INTERVAL_MS = 100;

/**
 * How long a request may wait for memory if its client holds a lease. The wait is short, because
 * lease renewals may be queued behind that request.
 */
const LEASE_HOLDER_WAIT_MS = 250;
/**
 * For this long after a request is refused for lack of memory, the connection's requests fail at
 * once if memory is still short. Otherwise each request of a backlog would wait in turn, only to be
 * refused.
 */
const FAIL_FAST_MS = 1000;
/**
 * How much input a socket may buffer while reading is paused. `mayPauseReading` limits the number
 * of paused connections, so that their buffers total at most an eighth of the memory pool
 * `budget.authenticatedPool`.
 */
const PAUSED_INPUT_MAX_BYTES: number = 160 * 1024;

export interface ClientMemoryOptions {
  readonly connection: Pick<
    Connection,
    "queuedBytes" | "inboundBytes" | "isPaused" | "isEncrypted" | "remoteAddress" | "destroy"
  >;
  readonly budget: MemoryBudget;
  readonly clock: Clock;
}

/**
 * Charges the memory of one native-protocol connection to the node's memory budget. The amount
 * charged follows the size of the connection's buffers.
 */
export class ClientMemory implements CallerMemory {
  readonly account: Account;
  /** Whether the client has used this connection for a lease. */
  holdsLease = false;
  readonly #options: ClientMemoryOptions;
  #inboundBytes = 0;
  #queuedBytes = 0;
  #lastRefusalAtMs = -Infinity;
  #recountTimer: Timer | null = null;

  constructor(options: ClientMemoryOptions, owner: Owner) {
    const { connection, budget } = options;
    this.#options = options;
    this.account = budget.openAccount(owner, (message) =>
      connection.destroy(new ConnectionError("overflow", connection.remoteAddress, { message })),
    );
    this.account.charge("connections", connectionBytes(connection.isEncrypted));
  }

  /** The most memory that a single request can be granted. */
  get maxReservationBytes(): number {
    return this.account.maxReservationBytes;
  }

  /** Whether the node may stop reading the socket until there is memory for an incoming frame. */
  get mayPauseReading(): boolean {
    const { waitingCount, capacityBytes } = this.#options.budget.authenticatedPool;
    return this.#waitMaxMs() === null && waitingCount * PAUSED_INPUT_MAX_BYTES <= capacityBytes / 8;
  }

  noteRefusal(): void {
    this.#lastRefusalAtMs = this.#options.clock.nowMs();
  }

  tryCharge(use: MemoryUse, bytes: number, isEssential = false): MemoryRefusal | null {
    return this.account.tryCharge(use, bytes, isEssential);
  }

  release(use: MemoryUse, bytes: number): void {
    this.account.release(use, bytes);
  }

  /**
   * Like {@link Account.reserve}, but cuts the wait short after a recent refusal or if the client
   * holds a lease. This matters because a waiting request blocks all later requests on its
   * connection.
   */
  reserve(
    use: MemoryUse,
    bytes: number,
    done: (refusal: MemoryRefusal | null) => void,
    isEssential = false,
  ): Reservation {
    const { clock } = this.#options;
    const onDecided = (refusal: MemoryRefusal | null): void => {
      if (refusal !== null) this.noteRefusal();
      done(refusal);
    };
    const reservation = this.account.reserve(use, bytes, onDecided, isEssential);
    const waitMs = reservation.isGranted ? null : this.#waitMaxMs();
    if (waitMs !== null) clock.after(waitMs, () => reservation.grantOrRefuseNow());
    return reservation;
  }

  /** Call when the connection's buffers may have changed. */
  recountBuffers(): void {
    const { connection, clock } = this.#options;
    const { account } = this;
    if (account.isClosed) return;
    const { inboundBytes, queuedBytes: allQueuedBytes, isPaused } = connection;
    const queuedBytes = allQueuedBytes < UNCHARGED_QUEUE_BYTES ? 0 : allQueuedBytes;
    const [inboundDeltaBytes, queuedDeltaBytes] = [
      inboundBytes - this.#inboundBytes,
      queuedBytes - this.#queuedBytes,
    ];
    this.#inboundBytes = inboundBytes;
    this.#queuedBytes = queuedBytes;
    if (inboundDeltaBytes !== 0) account.charge("requests", inboundDeltaBytes);
    if (queuedDeltaBytes !== 0) account.charge("replies", queuedDeltaBytes);
    // While the node has paused reading, the client does not count as stalled.
    if (isPaused && queuedBytes === 0) account.noteProgress();
    if (isPaused || queuedBytes > 0) {
      this.#recountTimer ??= clock.after(RECOUNT_INTERVAL_MS, this.#onRecountTimer);
    }
  }

  close(): void {
    this.#recountTimer?.cancel();
    this.account.close();
  }

  readonly #onRecountTimer = (): void => {
    this.#recountTimer = null;
    this.recountBuffers();
  };

  /** How long a request may wait for memory. Null: as long as the budget allows. */
  #waitMaxMs(): number | null {
    if (this.#options.clock.nowMs() < this.#lastRefusalAtMs + FAIL_FAST_MS) return 0;
    return this.holdsLease ? LEASE_HOLDER_WAIT_MS : null;
  }
}

/**
 * Waits until the budget has room for a connection's next message. The room does not stay reserved:
 * the caller must charge the bytes itself once it has the message.
 */
export class MemoryWait {
  readonly #memory: Pick<Account, "reserve">;
  readonly #use: MemoryUse;
  readonly #onWaitEnded: (refusal: MemoryRefusal | null) => void;
  #reservation: Reservation | null = null;
  #reservedBytes = 0;
  #refusal: MemoryRefusal | null = null;

  constructor(
    memory: Pick<Account, "reserve">,
    use: MemoryUse,
    onWaitEnded: (refusal: MemoryRefusal | null) => void,
  ) {
    this.#memory = memory;
    this.#use = use;
    this.#onWaitEnded = onWaitEnded;
  }

  /**
   * Asks for room for `bytes`. If the result is "wait", ask again after the constructor's callback
   * has been called.
   */
  requestMemory(bytes: number): "granted" | "wait" | MemoryRefusal {
    if (this.#reservation?.isGranted === true && bytes > 2 * this.#reservedBytes) this.cancel();
    if (this.#reservation === null) this.#reservedBytes = bytes;
    this.#reservation ??= this.#memory.reserve(this.#use, bytes, (refusal) => {
      this.#refusal = refusal;
      this.#onWaitEnded(refusal);
    });
    const result = this.#refusal ?? (this.#reservation.isGranted ? "granted" : "wait");
    if (result !== "wait") this.cancel();
    return result;
  }

  cancel(): void {
    this.#reservation?.release();
    this.#reservation = null;
    this.#refusal = null;
  }
}
