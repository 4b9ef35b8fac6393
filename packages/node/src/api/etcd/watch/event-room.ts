import type { Account, Reservation } from "../../../budget/account.ts";

/** The store hands out events in batches of this size. Their real size is charged when they are sent. */
const BATCH_BYTES: number = 256 * 1024;
/** In JSON, bytes are base64. */
const ENCODED_RATIO = 1.5;

const rooms = new WeakMap<Account, EventRoom>();

/** Lets the streams of one account wait for the memory budget before they build a response. */
export class EventRoom {
  readonly #account: Account;
  readonly #waiting = new Set<() => void>();
  /** One for all streams. It only tells when there is room, and is released at once. */
  #reservation: Reservation | null = null;

  private constructor(account: Account) {
    this.#account = account;
  }

  static of(account: Account): EventRoom {
    const room = rooms.get(account) ?? new EventRoom(account);
    rooms.set(account, room);
    return room;
  }

  /** The most keys and values that one response can ever have. */
  get largestBytes(): number {
    return Math.floor(this.#account.largestBytes / ENCODED_RATIO / 2);
  }

  /** Whether a response with `dataBytes` of keys and values fits. If not, `wake` is called when it may. */
  has(dataBytes: number, wake: () => void): boolean {
    const account = this.#account;
    const bytes = Math.max(BATCH_BYTES, Math.ceil(ENCODED_RATIO * dataBytes));
    if (account.hasRoom("replies", bytes)) return true;
    if (account.isClosed) return false;
    this.#waiting.add(wake);
    this.#reservation ??= account.reserve("replies", bytes, () => this.#wakeAll());
    return false;
  }

  /** Call when a stream has ended. */
  forget(wake: () => void): void {
    if (this.#waiting.delete(wake) && this.#waiting.size === 0) this.#wakeAll();
  }

  #wakeAll(): void {
    const waiting = [...this.#waiting];
    this.#reservation?.release();
    this.#reservation = null;
    this.#waiting.clear();
    for (const wake of waiting) wake();
  }
}
